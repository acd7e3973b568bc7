log_in() { call /api/token/ -d username=ada -d password=lovelace -o login.json; }
passes() { call /api/me/ --oauth2-bearer "$(field access)"; }
log_out() { call /api/token/blacklist/ -d "refresh=$(field refresh)"; }
renew() { update /api/token/refresh/ -d "refresh=$(field refresh)"; }
