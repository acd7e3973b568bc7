package preset

import "time"

// The values of Preset.Evidence that several rows share.
const (
	ranLibrary = "run with the library"
	readSource = "made from its source"
	readDocs   = "made from its documentation"
)

// All returns the table. The caller owns the result.
func All() []Preset {
	return []Preset{{
		Name: "laravel", Title: "tymon/jwt-auth",
		OtherNames: []string{"tymon/jwt-auth", "tymon", "jwt-auth", "php-open-source-saver/jwt-auth"},
		Fields: Fields{
			IssIsRequestURL: true, LenientClaims: true, SubjectPrefixClaim: "prv", RefreshWindow: 14 * 24 * time.Hour,
		},
		Marks:  []string{"iss", "prv"},
		Issuer: "https://app.example.com", Key: "`JWT_SECRET`",
		NamesUser: true, Refresh: RefreshExpired,
		Add: "`sid` in `claims()`, listed in `persistent_claims`",
		Note: "`issuer` is the application's URL. `refresh-window` must be at least `JWT_REFRESH_TTL`. With several " +
			"user models, list `prv` in `persistent_claims`. A refreshed token can lose it otherwise, and then counts " +
			"as the user with that ID in every model.",
		Evidence: ranLibrary,
	}, {
		Name: "lexik", Title: "LexikJWTAuthenticationBundle",
		OtherNames: []string{"symfony", "lexik/jwt-authentication-bundle", "lexikjwtauthenticationbundle"},
		Fields:     Fields{AllowNoIss: true, SubjectClaim: "username"},
		Marks:      []string{"username", "roles"},
		Issuer:     "app", Key: "`public.pem`",
		NamesUser: true,
		Add:       "`jti` in a `JWTCreatedEvent` listener",
		Evidence:  readSource,
	}, {
		Name: "simplejwt", Title: "Django REST framework's Simple JWT",
		OtherNames: []string{"django", "djangorestframework-simplejwt", "rest_framework_simplejwt"},
		Fields: Fields{
			AllowNoIss: true, LenientClaims: true, SubjectClaim: "user_id", RequireClaims: []string{"token_type:access"},
		},
		Marks:  []string{"token_type:access", "user_id"},
		Issuer: "app", Key: "`SIGNING_KEY`, else `SECRET_KEY`",
		NamesUser: true, Refresh: RefreshJWT,
		Add:      "`sid` in the serializer's `get_token`",
		Note:     "For sliding tokens, set `require-claims: [token_type:sliding]`.",
		Evidence: ranLibrary,
	}, {
		Name: "flask-jwt-extended", Title: "Flask-JWT-Extended", OtherNames: []string{"flask", "flask_jwt_extended"},
		Fields: Fields{AllowNoIss: true, LenientClaims: true, RequireClaims: []string{"type:access"}},
		Marks:  []string{"type:access", "fresh"},
		Issuer: "app", Key: "`JWT_SECRET_KEY`",
		NamesUser: true, Refresh: RefreshJWT,
		Add:      "`sid` in both tokens' `additional_claims`",
		Evidence: ranLibrary,
	}, {
		Name: "fastapi", Title: "FastAPI's tutorial",
		Fields: Fields{
			AllowNoIss: true, AccessLifetime: 30 * time.Minute,
			RefuseClaims: []string{
				"aud:fastapi-users:reset", "aud:fastapi-users:verify", "aud:fastapi-users:oauth-state",
			},
		},
		Issuer: "app", Key: "`SECRET_KEY`",
		NamesUser: true,
		Add:       "`iat`",
		Note:      "Without `iat`, `access-lifetime` must equal `ACCESS_TOKEN_EXPIRE_MINUTES`.",
		Evidence:  "run with PyJWT",
	}, {
		Name: "devise-jwt", Title: "devise-jwt", OtherNames: []string{"devise", "rails", "warden-jwt_auth"},
		Fields: Fields{AllowNoIss: true, LenientClaims: true, SubjectPrefixClaim: "scp"},
		Marks:  []string{"sub", "scp", "jti", "aud:null"},
		Issuer: "app", Key: "`jwt.secret`",
		NamesUser: true,
		Add:       "`sid` in `jwt_payload`",
		Note:      "With `JTIMatcher`, all tokens of a user share one `jti`, so add `sid`.",
		Evidence:  "run with ruby-jwt",
	}, {
		Name: "guardian", Title: "Guardian", OtherNames: []string{"phoenix", "ueberauth/guardian"},
		Fields: Fields{SecretAlgorithms: []string{"HS512"}, LenientClaims: true, RequireClaims: []string{"typ:access"}},
		Marks:  []string{"typ:access", "iss", "aud", "nbf"},
		Issuer: "my_app", Key: "`secret_key`",
		HasAudience: true,
		NamesUser:   true, Refresh: RefreshJWT,
		Add: "`sid` in both tokens' claims",
		Note: "Check a refresh token with `require_type=refresh` before `exchange`. `refresh` also renews an access " +
			"token under a new `jti`, so check that token first too. Every `token_ttl` must fit within " +
			"`tokens.max-lifetime`.",
		Evidence: readSource,
	}, {
		Name: "jsonwebtoken", Title: "jsonwebtoken", OtherNames: []string{"node-jsonwebtoken", "express", "express-jwt"},
		Fields: Fields{AllowNoIss: true, LenientClaims: true, AllowNoExp: true},
		Issuer: "app", Key: "the secret of `sign`",
		NamesUser: true,
		Add:       "`jti`",
		Note:      "If the user is not in `sub`, set `subject-claim`.",
		Evidence:  ranLibrary,
	}, {
		Name: "nestjs", Title: "NestJS", OtherNames: []string{"nest", "@nestjs/jwt"},
		Fields: Fields{AllowNoIss: true, LenientClaims: true, AllowNoExp: true},
		Issuer: "app", Key: "`secret` of `JwtModule`",
		NamesUser: true,
		Add:       "`jti`",
		Evidence:  "run with jsonwebtoken",
	}, {
		Name: "jjwt", Title: "JJWT", OtherNames: []string{"io.jsonwebtoken", "jhipster"},
		// JJWT chooses the strongest algorithm that the length of the secret allows.
		Fields: Fields{
			AllowNoIss: true, HS256SecretEncoding: "base64",
			SecretAlgorithms: []string{"HS256", "HS384", "HS512"}, AllowShortSecret: true,
		},
		Issuer: "app", Key: "the secret in base64",
		NamesUser: true,
		Add:       "`jti`",
		Note: "Tokens need `issuedAt` and `expiration`. If the key is `secret.getBytes()`, " +
			"set `hs256-secret-encoding: raw`.",
		Evidence: readSource,
	}, {
		Name: "aspnetcore", Title: "ASP.NET Core", OtherNames: []string{"asp.net", "aspnet", "dotnet", "jwtbearer"},
		Fields: Fields{AllowNoIss: true, LenientClaims: true, SubjectClaim: dotnetNameIdentifier},
		Marks:  []string{dotnetNameIdentifier},
		Issuer: "https://app.example.com", Key: "the text of the `SymmetricSecurityKey`",
		HasAudience: true,
		NamesUser:   true,
		Add:         "`jti`",
		Note: "`new JwtSecurityToken` writes no `iat`: set `access-lifetime`. `JwtSecurityTokenHandler.CreateToken` " +
			"needs `subject-claim: nameid`.",
		Evidence: readSource,
	}, {
		Name: "gin-jwt", Title: "gin-jwt", OtherNames: []string{"gin", "appleboy/gin-jwt"},
		Fields: Fields{AllowNoIss: true, LenientClaims: true, SubjectClaim: "identity", IssuedAtClaim: "orig_iat"},
		Marks:  []string{"orig_iat"},
		Issuer: "app", Key: "`Key`",
		NamesUser: true, Refresh: RefreshPrivate,
		Add: "`sid`, made in `Authenticator`",
		Note: "`subject-claim` must equal `IdentityKey`. With version 2, set `refresh-window` to `MaxRefresh`. " +
			"Version 3 calls `PayloadFunc` at each refresh, so let it only copy the `sid`. Its refresh route must check " +
			"the stored login; see docs/library/web-frameworks.md.",
		Evidence: ranLibrary,
	}, {
		Name: "echo-jwt", Title: "Echo's JWT cookbook", OtherNames: []string{"echo", "labstack/echo-jwt"},
		Fields: Fields{AllowNoIss: true, LenientClaims: true, AccessLifetime: 72 * time.Hour},
		Issuer: "app", Key: "`SigningKey`",
		Add:      "`sub`",
		Note:     "Without `iat`, `access-lifetime` must equal the lifetime of your tokens.",
		Evidence: readSource,
	}, {
		Name: "jwtauth", Title: "chi's jwtauth", OtherNames: []string{"chi", "go-chi/jwtauth"},
		Fields: Fields{AllowNoIss: true, LenientClaims: true, AllowNoExp: true, SubjectClaim: "user_id"},
		Issuer: "app", Key: "the key of `jwtauth.New`",
		NamesUser: true,
		Add:       "`jti`",
		Note:      "Tokens need `SetIssuedNow`, or else `SetExpiryIn` and `access-lifetime`.",
		Evidence:  ranLibrary,
	}, {
		Name: "strapi", Title: "Strapi",
		Fields: Fields{
			AllowNoIss: true, LenientClaims: true, AllowShortSecret: true,
			SubjectClaim: "id or userId", SessionClaim: "sessionId", RequireClaims: []string{"id or userId"},
		},
		Marks: []string{"id", "iat", "exp"}, OnlyMarks: true,
		Issuer: "strapi", Key: "`JWT_SECRET`",
		NamesUser: true,
		Note: "With `jwtManagement: refresh`, a logout ends the session, and the refresh token is a JWT. " +
			"Keep `JWT_SECRET` different from the admin panel's secret.",
		Evidence: readSource,
	}, {
		Name: "directus", Title: "Directus",
		// Directus signs password resets and invitations with the same key. They have no id. The claim "session" is
		// the refresh token itself, so it must not become the session's name in logs and headers.
		Fields: Fields{SubjectClaim: "id", RequireClaims: []string{"id"}},
		Marks:  []string{"iss:directus"},
		Issuer: "directus", Key: "`SECRET`",
		NamesUser: true, Refresh: RefreshPrivate,
		Evidence: readSource,
	}, {
		Name: "keycloak", Title: "Keycloak",
		Fields:      Fields{RequireClaims: []string{"typ:Bearer or typ:DPoP"}},
		Marks:       []string{"typ:Bearer", "azp"},
		Issuer:      "https://HOST/realms/REALM",
		HasAudience: true, HasAuthTime: true,
		NamesSession: true, NamesUser: true, Refresh: RefreshPrivate,
		Evidence: readSource,
	}, {
		Name: "auth0", Title: "Auth0",
		// Auth0's own profile for access tokens has azp, and that of RFC 9068 has client_id.
		Fields:      Fields{RequireClaims: []string{"azp or client_id"}},
		Issuer:      "https://TENANT.auth0.com/",
		HasAudience: true,
		NamesUser:   true, Refresh: RefreshPrivate,
		Add:      "a session ID in an Action, named by `session-claim`",
		Evidence: readDocs,
	}, {
		Name: "okta", Title: "Okta",
		Fields:      Fields{SubjectClaim: "uid", ClientClaim: "cid", RequireClaims: []string{"cid"}},
		Marks:       []string{"ver", "cid"},
		Issuer:      "https://ORG.okta.com/oauth2/default",
		HasAudience: true, HasAuthTime: true,
		NamesUser: true, Refresh: RefreshPrivate,
		Add:      "a session ID in a token hook, named by `session-claim`",
		Evidence: readDocs,
	}, {
		Name: "entra", Title: "Microsoft Entra ID", OtherNames: []string{"entra-id", "azure-ad", "azuread", "azure"},
		// A user's sub differs between applications. Access tokens of version 1 have appid, those of version 2 have
		// azp, and ID tokens have neither.
		Fields: Fields{
			SubjectClaim: "oid", ClientClaim: "appid", RequireClaims: []string{"azp or appid"},
			IssuedAtOffset: 5 * time.Minute,
		},
		Marks:       []string{"tid", "uti"},
		Issuer:      "https://login.microsoftonline.com/TENANT/v2.0",
		HasAudience: true,
		NamesUser:   true, Refresh: RefreshPrivate,
		Add:      "the optional claim `sid`",
		Note:     "Version 1 tokens have the issuer `https://sts.windows.net/TENANT/`.",
		Evidence: readDocs,
	}, {
		Name: "cognito", Title: "Amazon Cognito", OtherNames: []string{"aws-cognito", "amazon-cognito"},
		Fields: Fields{
			IssIsCognitoPool: true, SessionClaim: "origin_jti", RequireClaims: []string{"token_use:access"},
		},
		Marks:        []string{"token_use:access"},
		Issuer:       "https://cognito-idp.REGION.amazonaws.com/POOL",
		HasAuthTime:  true,
		NamesSession: true, NamesUser: true, Refresh: RefreshPrivate,
		Note: "Access tokens have no `aud`: leave `audience` out. Both issuer URLs of the pool count as one issuer, " +
			"unless each has an entry.",
		Evidence: readDocs,
	}, {
		Name: "supabase", Title: "Supabase", OtherNames: []string{"gotrue"},
		// A project's API keys and ID tokens have the same key. API keys have no sub, and neither has a session.
		Fields:       Fields{SessionClaim: "session_id", RequireClaims: []string{"sub", "session_id"}},
		Marks:        []string{"session_id", "aal"},
		Issuer:       "https://PROJECT.supabase.co/auth/v1",
		Key:          "the legacy JWT secret, or `jwks-url`",
		HasAudience:  true,
		NamesSession: true, NamesUser: true, Refresh: RefreshPrivate,
		Evidence: readSource,
	}}
}
