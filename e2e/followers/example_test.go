package followers_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/follow/follower"
)

// A pod revokes through a member, and answers checks from its own memory.
func Example() {
	ctx := context.Background()
	dir, _ := os.MkdirTemp("", "rescind")
	defer os.RemoveAll(dir)
	member, err := cluster.Open(ctx, cluster.Config{
		Drivers: drivers.All,
		DataDir: dir, Followers: &cluster.Followers{Listen: "127.0.0.1:0"},
	})
	if err != nil {
		log.Fatal(err)
	}
	defer member.Close()

	pod, err := follower.Open(ctx, follower.Config{Parents: []string{member.FollowAddr()}})
	if err != nil {
		log.Fatal(err)
	}
	defer pod.Close()

	phone := rescind.Token{Issuer: "https://shop.example", Session: "phone"}
	session := rescind.Key{Scope: rescind.ScopeSID, Issuer: phone.Issuer, ID: phone.Session}
	_, err = pod.Revoke(ctx, rescind.Revocation{Key: session}, rescind.AckDefault)
	fmt.Println(pod.Check(phone), member.Check(phone), err)
	// Output: revoked revoked <nil>
}
