log_in() { call /login --json '{"username":"ada","password":"lovelace"}'; }
passes() { call /me; }
log_out() { call /logout -X POST -H "X-CSRF-TOKEN: $(cookie csrf_access_token)"; }
renew() { call /refresh -X POST -H "X-CSRF-TOKEN: $(cookie csrf_refresh_token)"; }
