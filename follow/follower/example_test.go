package follower_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"rescind"
	"rescind/follow/follower"
)

// A pod revokes through a member, and answers checks from its own memory.
func ExampleOpen() {
	ctx := context.Background()
	pod, err := follower.Open(ctx, follower.Config{
		Parents: []string{"dns+rescind:7947"},
		Key:     os.Getenv("FOLLOWER_KEY"), // from "rescind keys follower"
	})
	if err != nil {
		log.Fatal(err)
	}
	defer pod.Close()

	phone := rescind.Token{Issuer: "https://shop.example", Session: "phone"}
	session := rescind.Key{Scope: rescind.ScopeSID, Issuer: phone.Issuer, ID: phone.Session}
	_, err = pod.Revoke(ctx, rescind.Revocation{Key: session}, rescind.AckDefault)
	fmt.Println(pod.Check(phone), err)
}
