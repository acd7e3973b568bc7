# Mints the claims of devise-jwt with ruby-jwt, which devise-jwt signs with. frameworks_test.go describes the protocol.
require 'json'
require 'jwt'
require 'securerandom'

$stdout.sync = true
$stdin.each_line do |line|
  asked = JSON.parse(line)
  now = Time.now.to_i
  claims = { sub: asked['user'].to_s, scp: 'user', aud: nil, iat: now, exp: now + 3600, jti: SecureRandom.uuid }
  claims[:sid] = asked['sid'] unless asked['sid'].empty?
  puts JSON.generate(access: JWT.encode(claims, ENV.fetch('JWT_SECRET'), 'HS256'))
end
