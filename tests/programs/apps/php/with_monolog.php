<?php
require 'Monolog/autoload.php';
require 'work.php';

$logger = new Monolog\Logger('shop', [new Monolog\Handler\StreamHandler('php://stdout')]);
while ($line = fgets(STDIN)) {
    [$kind, $text] = explode("\t", str_replace('\n', "\n", rtrim($line)));
    if ($kind === 'crash') {
        charge();
    }
    try {
        match ($kind) {
            'info' => $logger->info($text),
            'warn' => $logger->warning($text),
            'fields' => $logger->info($text, ['order_id' => 1700000123, 'created_at' => '2024-03-01T09:30:00Z', 'error' => '']),
            'payment' => charge(),
            'invoice' => invoice(),
        };
    } catch (Throwable $error) {
        $logger->error($text, ['exception' => $error]);
    }
}
