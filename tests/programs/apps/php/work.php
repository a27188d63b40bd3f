<?php
function charge(): void
{
    try {
        json_decode('<html>Bad Gateway</html>', flags: JSON_THROW_ON_ERROR);
    } catch (JsonException $cause) {
        throw new RuntimeException('the payment provider sent no JSON', previous: $cause);
    }
}

function invoice(?object $customer = null): void
{
    $customer->recipient();
}
