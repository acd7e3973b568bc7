<?php
// Laravel with the session settings of a new project, which keeps sessions in files. Its login and logout follow the
// framework's manual. "php laravel.php" creates the database, and PHP's own web server serves the routes.

declare(strict_types=1);

use Illuminate\Config\Repository;
use Illuminate\Contracts\Debug\ExceptionHandler;
use Illuminate\Foundation\Application;
use Illuminate\Foundation\Auth\User as Authenticatable;
use Illuminate\Foundation\Bootstrap\BootProviders;
use Illuminate\Foundation\Exceptions\Handler;
use Illuminate\Foundation\Http\Kernel as HttpKernel;
use Illuminate\Http\RedirectResponse;
use Illuminate\Http\Request;
use Illuminate\Support\Facades\Auth;
use Illuminate\Support\Facades\DB;
use Illuminate\Support\Facades\Facade;
use Illuminate\Support\Facades\Hash;
use Illuminate\Support\Facades\Route;

require 'Illuminate/autoload.php';

class User extends Authenticatable
{
}

class Kernel extends HttpKernel
{
    protected $bootstrappers = [BootProviders::class];

    protected $middlewareGroups = [
        'web' => [
            Illuminate\Cookie\Middleware\EncryptCookies::class,
            Illuminate\Cookie\Middleware\AddQueuedCookiesToResponse::class,
            Illuminate\Session\Middleware\StartSession::class,
            Illuminate\Foundation\Http\Middleware\VerifyCsrfToken::class,
        ],
    ];

    protected $routeMiddleware = ['auth' => Illuminate\Auth\Middleware\Authenticate::class];
}

$app = new Application(__DIR__);
Facade::setFacadeApplication($app);
$app->instance('env', 'production');
$app->singleton(ExceptionHandler::class, Handler::class);
$app->instance('config', new Repository([
    'app' => ['key' => 'a public key, for this test only', 'cipher' => 'AES-256-CBC'],
    'auth' => [
        'defaults' => ['guard' => 'web'],
        'guards' => ['web' => ['driver' => 'session', 'provider' => 'users']],
        'providers' => ['users' => ['driver' => 'eloquent', 'model' => User::class]],
    ],
    'database' => [
        'default' => 'sqlite',
        'connections' => ['sqlite' => ['driver' => 'sqlite', 'database' => __DIR__ . '/laravel.sqlite']],
    ],
    'logging' => ['default' => 'errorlog', 'channels' => ['errorlog' => ['driver' => 'errorlog']]],
    'session' => [
        'driver' => 'file', 'files' => __DIR__ . '/sessions', 'lifetime' => 120, 'expire_on_close' => false,
        'encrypt' => false, 'lottery' => [2, 100], 'cookie' => 'laravel_session', 'path' => '/', 'domain' => null,
        'secure' => false, 'http_only' => true, 'same_site' => 'lax',
    ],
    'view' => ['paths' => [], 'compiled' => __DIR__],
]));
foreach (['Auth', 'Cache', 'Cookie', 'Database', 'Encryption', 'Filesystem', 'Session', 'View'] as $name) {
    $app->register("Illuminate\\$name\\{$name}ServiceProvider");
}
$app->register(Illuminate\Hashing\HashServiceProvider::class);

$request = Request::capture();
$app->instance('request', $request);
$kernel = $app->make(Kernel::class);
$kernel->bootstrap();

if (PHP_SAPI === 'cli') {
    mkdir('sessions');
    touch('laravel.sqlite');
    DB::statement('CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT, password TEXT, remember_token TEXT)');
    DB::table('users')->insert(['email' => 'ada@example.com', 'password' => Hash::make('lovelace')]);
    exit;
}

Route::middleware('web')->group(function (): void {
    Route::name('login')->get('/login', fn (): string => (string) csrf_field());
    Route::get('/dashboard', fn (): string => 'Signed in as ' . Auth::user()->email . csrf_field())->middleware('auth');
    Route::get('/slow', fn (): int => sleep(4))->middleware('auth');

    Route::post('/login', function (Request $request): RedirectResponse {
        abort_unless(Auth::attempt($request->only('email', 'password')), 401);
        $request->session()->regenerate();
        return redirect('/dashboard');
    });

    Route::post('/logout', function (Request $request): RedirectResponse {
        Auth::logout();
        $request->session()->invalidate();
        $request->session()->regenerateToken();
        return redirect('/login');
    });
});

$response = $kernel->handle($request)->send();
$kernel->terminate($request, $response);
