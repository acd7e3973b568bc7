package netpolicy

import (
	"net"
	"testing"
)

func TestIsResetKnowsThisSystemsErrors(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	client, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}

	server.Close()
	for err == nil { // The closed side answers the first write with a reset.
		_, err = client.Write([]byte("x"))
	}
	if !IsReset(err) {
		t.Errorf("after a reset, this error is not recognised: %v", err)
	}

	client.Close()
	if _, err := client.Read(make([]byte, 1)); IsReset(err) {
		t.Errorf("after our own close, this error counts as a reset: %v", err)
	}
}
