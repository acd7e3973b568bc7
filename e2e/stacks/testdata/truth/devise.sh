# submit sends the CSRF value of a page with a request.
submit() { # PAGE PATH [OPTION ...]
  local token
  token=$(call "$1" | sed -n 's/.*name="csrf-token" content="\([^"]*\)".*/\1/p')
  call "${@:2}" --data-urlencode "authenticity_token=$token"
}

log_in() {
  submit /users/sign_in /users/sign_in -d 'user[email]=ada@example.com&user[password]=lovelace&user[remember_me]=1'
}
passes() { call /account | contains 'Signed in as ada'; }
log_out() { submit /account /users/sign_out -X DELETE; }
