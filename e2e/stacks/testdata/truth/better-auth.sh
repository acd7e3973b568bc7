log_in() { call /api/auth/sign-in/email -H "Origin: $url" --json '{"email":"ada@example.com","password":"lovelace"}'; }
passes() { call /api/auth/get-session | contains ada@example.com; }
log_out() { call /api/auth/sign-out -H "Origin: $url" --json '{}'; }
