// Package services is a shop of several services. Only the login service has a database and the private key. The others
// verify its tokens, and follow its revocation list in memory. Once a logout or a ban has returned, the next request
// gets 401 in all of them.
//
//	login    logs users in and out, with PostgreSQL or MySQL
//	orders   serves HTTP and gRPC
//	chat     serves WebSockets, and closes a socket at its logout
//	express  is written in JavaScript, and has "rescind serve" as its follower
//
// From the top of the repository, this starts the three Go services and PostgreSQL:
//
//	docker compose -f docker-compose.cluster.yml --profile services up --build -d orders chat
//	TOKEN=$(curl -s 127.0.0.1:8010/login -d user=bob -d password=public | jq -r .access_token)
//	curl 127.0.0.1:8011/orders --oauth2-bearer "$TOKEN"
//	curl 127.0.0.1:8010/auth/logout --oauth2-bearer "$TOKEN" -X POST
//	curl 127.0.0.1:8011/orders --oauth2-bearer "$TOKEN" # 401
//
// Each Go service exports metrics at GET /metrics. The gauge rescind_next_request_guaranteed is 1 while the next
// request after a logout gets 401 there:
//
//	curl -s 127.0.0.1:8011/metrics | grep ^rescind_next_request_guaranteed
//
// orders/main_test.go tests a verifying service without the login service or a database. Such a service also starts
// alone. It then accepts the tokens that your key signs, and sees no logouts:
//
//	openssl genpkey -algorithm ed25519 -out private-key
//	RESCIND_CLUSTER_FOLLOW=none PUBLIC_KEY=$(openssl pkey -in private-key -pubout) go run -C examples ./services/orders
//
// deploy/kubernetes/services.yaml runs the shop on Kubernetes. Each program lists its own variables, and all three
// read these:
//
//	PUBLIC_KEY      the login service's public Ed25519 key, in PEM
//	LISTEN_ADDR     the address to listen on; the default is 127.0.0.1:8000
//	SHUTDOWN_DELAY  how long to keep serving after SIGTERM, such as 5s; the default is 0s
package services
