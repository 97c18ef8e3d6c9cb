<?php
// Tries a client of OpenAPI Generator in the current directory: smoke.php <url of a gateway> <token>.
if (is_file('vendor/autoload.php')) {
    require 'vendor/autoload.php';
} else {
    require 'GuzzleHttp/autoload.php';
    spl_autoload_register(fn($name) => require 'lib/' . strtr(substr($name, strlen('Holdfast\\')), '\\', '/') . '.php');
}

function check(bool $ok, mixed $what): void
{
    if (!$ok) {
        throw new Exception(print_r($what, true));
    }
}

[, $url, $token] = $argv;
$configuration = Holdfast\Configuration::getDefaultConfiguration()->setHost($url)->setAccessToken($token);
$api = new Holdfast\Api\KeysApi(null, $configuration);
$keys = ['php/100%', 'php/a b', 'php/a+b', 'php/a/b', 'php/ü?#'];
$tag = null;
foreach ($keys as $key) {
    [$written, , $headers] = $api->putKeyWithHttpInfo('default', $key, body: "\x00\xff");
    check($written->getRevision() > 2 ** 31, $written);
    $tag = $headers['ETag'][0];
}
$dots = rtrim(strtr(base64_encode('php/..'), '+/', '-_'), '=');
$api->putKey('default', $dots, key_encoding: 'base64url', body: '0');
// Sent as keys_only=1.
$page = (new Holdfast\Api\ScansApi(null, $configuration))->listKeys('default', prefix: 'php/', keys_only: true);
check(array_map(fn($row) => $row->getKey(), $page->getRows()) === ['php/..', ...$keys], $page);
$api->putKey('default', 'php/ü?#', if_match: $tag, body: '1');
try {
    $api->putKey('default', 'php/ü?#', if_match: $tag, body: '2');
    check(false, 'a condition that does not hold was accepted');
} catch (Holdfast\ApiException $error) {
    check($error->getCode() === 412, $error);
    check(str_contains($error->getResponseBody(), 'HF_PRECONDITION_FAILED'), $error->getResponseBody());
}
