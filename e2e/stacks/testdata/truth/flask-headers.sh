log_in() { call /login --json '{"username":"ada","password":"lovelace"}' -o login.json; }
passes() { call /me --oauth2-bearer "$(field access_token)"; }
log_out() { call /logout -X POST --oauth2-bearer "$(field access_token)"; }
renew() { update /refresh -X POST --oauth2-bearer "$(field refresh_token)"; }
