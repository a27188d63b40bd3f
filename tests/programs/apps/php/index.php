<?php
require 'work.php';

$path = parse_url($_SERVER['REQUEST_URI'], PHP_URL_PATH);
if ($path === '/log') {
    error_log(file_get_contents('php://input'));
} elseif ($path === '/fail') {
    charge();
} elseif ($path === '/invoice') {
    invoice();
} elseif ($path === '/search') {
    echo 'nothing';
} elseif ($path === '/crash') {
    ini_set('memory_limit', '16M');
    echo str_repeat('x', 1 << 30);
} elseif (str_starts_with($path, '/orders/')) {
    echo $_GET['since'];
} else {
    http_response_code(404);
}
