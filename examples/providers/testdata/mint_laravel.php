<?php
// Logs users in with tymon/jwt-auth. PHP_AUTOLOAD names the vendor/autoload.php of a project that has the library.
// frameworks_test.go describes the protocol.

use Illuminate\Http\Request;
use Tymon\JWTAuth as Auth;

require getenv('PHP_AUTOLOAD');

final class User implements Auth\Contracts\JWTSubject
{
    public function __construct(private int $id) {}
    public function getJWTIdentifier(): int { return $this->id; }
    public function getJWTCustomClaims(): array { return []; }
}

// The application has no blacklist, so nothing is ever stored.
final class NoStorage implements Auth\Contracts\Providers\Storage
{
    public function add(mixed $key, mixed $value, mixed $minutes): void {}
    public function forever(mixed $key, mixed $value): void {}
    public function get(mixed $key): mixed { return null; }
    public function destroy(mixed $key): bool { return true; }
    public function flush(): void {}
}

// library wires the library for one request, as its service provider does.
function library(string $route): Auth\JWT
{
    $request = Request::create("https://app.example.com/api/auth/$route", 'POST');
    $manager = new Auth\Manager(
        new Auth\Providers\JWT\Lcobucci(getenv('JWT_SECRET'), 'HS256', []),
        new Auth\Blacklist(new NoStorage()),
        new Auth\Factory(new Auth\Claims\Factory($request), new Auth\Validators\PayloadValidator()),
    );
    $manager->setBlacklistEnabled(false)->setPersistentClaims(['sid']);
    return new Auth\JWT($manager, new Auth\Http\Parser\Parser($request));
}

while ($line = fgets(STDIN)) {
    $asked = json_decode($line);
    $token = $asked->refresh
        ? library('refresh')->setToken($asked->refresh)->refresh()
        : library('login')->claims($asked->sid ? ['sid' => $asked->sid] : [])->fromUser(new User($asked->user));
    echo json_encode(['access' => $token, 'refresh' => $token]), "\n";
}
