package sessions_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"time"

	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/rescindtest"
	"rescind/token"
)

// A user logs in on two devices, gets a new role, and signs one device out.
func Example() {
	ctx := context.Background()

	// An application calls auto.Open with its database instead.
	g := must(guard.New(ctx, rescindtest.NewNode(time.Now), guard.Config{
		Secret:   []byte(rand.Text() + rand.Text()),
		Lifetime: 24 * time.Hour,
		Logger:   slog.New(slog.DiscardHandler),
	}))
	defer g.Close()

	roles := map[string]string{"ada": "reader"}
	s := must(sessions.New(ctx, g, sessions.Config{
		MaxPerUser: 5,
		Claims: func(_ context.Context, user string) (map[string]any, error) {
			return map[string]any{"role": roles[user]}, nil
		},
	}))

	laptop := must(s.Login(ctx, "ada", sessions.Options{Device: "laptop"}))
	phone := must(s.Login(ctx, "ada", sessions.Options{Device: "phone"}))
	for _, session := range must(s.List(ctx, "ada")) {
		fmt.Println("logged in:", session.Device)
	}

	roles["ada"] = "editor"
	if err := s.ForceRefresh(ctx, "ada"); err != nil {
		log.Fatal(err)
	}
	if _, err := g.Check(ctx, laptop.AccessToken); errors.Is(err, token.ErrExpired) {
		laptop = must(s.Refresh(ctx, laptop.RefreshToken))
	}
	fmt.Printf("the laptop's role: %s\n", must(g.Check(ctx, laptop.AccessToken)).Claim("role"))

	if err := s.End(ctx, "ada", phone.SessionID); err != nil {
		log.Fatal(err)
	}
	_, err := g.Check(ctx, phone.AccessToken)
	fmt.Println("the phone's request:", token.Status(err))
	_, err = s.Refresh(ctx, phone.RefreshToken)
	fmt.Println("the phone's refresh:", token.Status(err))

	// Output:
	// logged in: phone
	// logged in: laptop
	// the laptop's role: "editor"
	// the phone's request: 401
	// the phone's refresh: 401
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
