package presettest

import "time"

const (
	hs256 = `{"alg":"HS256","typ":"JWT"}`
	rs256 = `{"alg":"RS256","typ":"JWT","kid":"k1"}`
	day   = 24 * time.Hour
)

// Samples has the sample of each preset by its name. The comments say where the shape is defined.
var Samples = map[string]Sample{
	"laravel": { // tymon/jwt-auth 2.1: src/Factory.php, src/Claims/Factory.php, src/JWT.php
		Header: hs256, SecretBytes: 64, Lifetime: time.Hour,
		Access: `{"iss":"$iss/api/auth/login","iat":$iat,"exp":$exp,"nbf":$iat,"jti":"$jti","sub":"$user",` +
			`"prv":"23bd5c8949f600adb39e701c400872db7a5976f7"}`,
	},
	"lexik": { // Services/JWTManager.php, Services/JWSProvider/LcobucciJWSProvider.php
		Header: `{"typ":"JWT","alg":"RS256"}`, Lifetime: time.Hour,
		Access: `{"iat":$iat,"exp":$exp,"roles":["ROLE_USER"],"username":"$user@example.com"}`,
	},
	"simplejwt": { // rest_framework_simplejwt/tokens.py; user_id is a string from 5.5.1 on
		Header: hs256, SecretBytes: 50, Lifetime: 5 * time.Minute, RefreshLifetime: day,
		Access:  `{"token_type":"access","exp":$exp,"iat":$iat,"jti":"$jti","user_id":$user}`,
		Refresh: `{"token_type":"refresh","exp":$exp,"iat":$iat,"jti":"$jti","user_id":$user}`,
		Other:   `{"token_type":"activation","exp":$exp,"iat":$iat,"jti":"$jti","user_id":$user}`,
	},
	"flask-jwt-extended": { // flask_jwt_extended/tokens.py; sub must be a string from 4.7 on
		Header: hs256, SecretBytes: 32, Lifetime: 15 * time.Minute, RefreshLifetime: 30 * day,
		Access:  `{"fresh":false,"iat":$iat,"jti":"$jti","type":"access","sub":$user,"nbf":$iat,"csrf":"c","exp":$exp}`,
		Refresh: `{"fresh":false,"iat":$iat,"jti":"$jti","type":"refresh","sub":$user,"nbf":$iat,"csrf":"c","exp":$exp}`,
	},
	"fastapi": { // docs_src/security/tutorial004_an_py310.py
		Header: hs256, SecretBytes: 64, Lifetime: 30 * time.Minute,
		Access: `{"sub":"user$user","exp":$exp}`,
	},
	"devise-jwt": { // warden-jwt_auth 0.12: user_encoder.rb, payload_user_helper.rb, token_encoder.rb
		Header: `{"alg":"HS256"}`, SecretBytes: 64, Lifetime: time.Hour,
		Access: `{"sub":"$user","scp":"user","aud":null,"iat":$iat,"exp":$exp,"jti":"$jti"}`,
	},
	"guardian": { // Guardian 2.5: lib/guardian/token/jwt.ex
		Header: `{"alg":"HS512","typ":"JWT"}`, SecretBytes: 64, Lifetime: 28 * day, RefreshLifetime: 28 * day,
		Access:  `{"aud":"$iss","exp":$exp,"iat":$iat,"iss":"$iss","jti":"$jti","nbf":$iat,"sub":"$user","typ":"access"}`,
		Refresh: `{"aud":"$iss","exp":$exp,"iat":$iat,"iss":"$iss","jti":"$jti","nbf":$iat,"sub":"$user","typ":"refresh"}`,
		Other:   `{"aud":"$iss","exp":$exp,"iat":$iat,"iss":"$iss","jti":"$jti","nbf":$iat,"sub":"$user","typ":"reset"}`,
	},
	"jsonwebtoken": { // sign.js adds iat, and exp only with expiresIn
		Header: hs256, SecretBytes: 32, Lifetime: time.Hour,
		Access: `{"sub":"$user","iat":$iat}`,
	},
	"nestjs": { // sample/19-auth-jwt/src/auth/auth.service.ts
		Header: hs256, SecretBytes: 32, Lifetime: time.Minute,
		Access: `{"username":"user$user","sub":$user,"iat":$iat,"exp":$exp}`,
	},
	"jjwt": { // README.adoc, with issuedAt and expiration; Keys.hmacShaKeyFor
		Header: `{"alg":"HS256"}`, SecretBytes: 32, Base64: true, Lifetime: time.Hour,
		Access: `{"sub":"user$user","iat":$iat,"exp":$exp}`,
	},
	"aspnetcore": { // ClaimTypes.NameIdentifier, which JsonWebTokenHandler writes under its full name
		Header: hs256, SecretBytes: 32, Lifetime: time.Hour,
		Access: `{"aud":"api","iss":"$iss","exp":$exp,"iat":$iat,"nbf":$iat,` +
			`"http://schemas.xmlsoap.org/ws/2005/05/identity/claims/nameidentifier":"$user"}`,
	},
	"gin-jwt": { // gin-jwt 3.5: auth_jwt.go
		Header: hs256, SecretBytes: 32, Lifetime: time.Hour,
		Access: `{"exp":$exp,"identity":"user$user","orig_iat":$iat}`,
	},
	"echo-jwt": { // labstack/echox: cookbook/jwt/custom-claims/server.go
		Header: hs256, SecretBytes: 32, Lifetime: 72 * time.Hour,
		Access: `{"name":"Jon $user","admin":true,"exp":$exp}`,
	},
	"jwtauth": { // README.md, with SetIssuedNow
		Header: hs256, SecretBytes: 32, Lifetime: time.Hour,
		Access: `{"iat":$iat,"user_id":$user}`,
	},
	"strapi": { // packages/plugins/users-permissions/server: services/jwt.js, config.js
		Header: hs256, SecretBytes: 24, Lifetime: 30 * day,
		Access: `{"id":$user,"iat":$iat,"exp":$exp}`,
		Other:  `{"userId":"$user","sessionId":"$session","type":"refresh","iat":$iat,"exp":$exp}`,
	},
	"directus": { // api/src/services/authentication.ts
		Header: hs256, SecretBytes: 32, Lifetime: 15 * time.Minute,
		Access: `{"id":"u-$user","role":"r1","app_access":true,"admin_access":false,"iat":$iat,"exp":$exp,"iss":"$iss"}`,
		Other:  `{"email":"$user@example.com","scope":"password-reset","hash":"h","iat":$iat,"exp":$exp,"iss":"$iss"}`,
	},
	"keycloak": { // org.keycloak.representations.AccessToken and RefreshToken
		Header: rs256, Lifetime: 5 * time.Minute,
		Access: `{"exp":$exp,"iat":$iat,"jti":"$jti","iss":"$iss","aud":"account","sub":"u-$user","typ":"Bearer",` +
			`"azp":"web","sid":"$session","scope":"openid email","preferred_username":"user$user"}`,
		Other: `{"exp":$exp,"iat":$iat,"jti":"$jti","iss":"$iss","aud":"$iss","sub":"u-$user","typ":"Refresh",` +
			`"azp":"web","sid":"$session"}`,
	},
	"auth0": { // "Access Token Profiles" in Auth0's documentation
		Header: rs256, Lifetime: day,
		Access: `{"iss":"$iss","sub":"auth0|$user","aud":["https://api.example.com","$issuserinfo"],"azp":"web",` +
			`"exp":$exp,"iat":$iat,"scope":"openid profile"}`,
	},
	"okta": { // an authorization server's access token, and an ID token
		Header: `{"kid":"k1","alg":"RS256"}`, Lifetime: time.Hour,
		Access: `{"ver":1,"jti":"AT.$jti","iss":"$iss","aud":"api://default","sub":"$user@example.com","iat":$iat,` +
			`"exp":$exp,"cid":"0oa1","uid":"00u$user","scp":["openid"],"auth_time":$iat}`,
		Other: `{"ver":1,"jti":"ID.$jti","iss":"$iss","aud":"0oa1","sub":"00u$user","iat":$iat,"exp":$exp}`,
	},
	"entra": { // "Access token claims reference" in Microsoft's documentation, version 2
		Header: rs256, Lifetime: time.Hour, Backdated: 5 * time.Minute,
		Access: `{"aud":"6e74","iss":"$iss","iat":$iat,"nbf":$iat,"exp":$exp,"azp":"6e75","oid":"o-$user",` +
			`"scp":"access_as_user","sub":"pairwise-$user","tid":"fa15","uti":"$jti","ver":"2.0"}`,
	},
	"cognito": { // "Understanding the access token" in Amazon's documentation, and an ID token
		Header: `{"kid":"k1","alg":"RS256"}`, Lifetime: time.Hour,
		Access: `{"sub":"u-$user","iss":"$iss","client_id":"web","origin_jti":"$session","token_use":"access",` +
			`"scope":"openid","auth_time":$iat,"exp":$exp,"iat":$iat,"jti":"$jti","username":"user$user"}`,
		Other: `{"sub":"u-$user","iss":"$iss","aud":"web","token_use":"id","exp":$exp,"iat":$iat}`,
	},
	"supabase": { // supabase/auth: AccessTokenClaims, and an API key
		Header: hs256, SecretBytes: 40, Lifetime: time.Hour,
		Access: `{"iss":"$iss","sub":"u-$user","aud":"authenticated","exp":$exp,"iat":$iat,"email":"$user@example.com",` +
			`"phone":"","role":"authenticated","aal":"aal1","session_id":"$session","is_anonymous":false}`,
		Other: `{"iss":"$iss","role":"anon","iat":$iat,"exp":$exp}`,
	},
}
