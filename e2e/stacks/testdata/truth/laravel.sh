token_in() { call "$1" | sed -n 's/.*name="_token" value="\([^"]*\)".*/\1/p'; } # PATH

log_in() { call /login -d "_token=$(token_in /login)" -d email=ada@example.com -d password=lovelace; }
passes() { call /dashboard | contains 'Signed in as ada'; }
log_out() { call /logout -d "_token=$(token_in /dashboard)"; }
linger() { call /slow; }
