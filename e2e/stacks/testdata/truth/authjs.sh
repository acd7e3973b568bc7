csrf() { call /api/auth/csrf | jq -r .csrfToken; }

log_in() { call /api/auth/callback/credentials -d email=ada@example.com -d password=lovelace -d "csrfToken=$(csrf)"; }
passes() { call /api/auth/session | contains ada@example.com; }
log_out() { call /api/auth/signout -d "csrfToken=$(csrf)"; }
