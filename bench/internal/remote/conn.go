package remote

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"strconv"
	"time"
)

// Conn is one keep-alive connection for checks. It reads only the status and allocates nothing, so that it takes as
// little of the processors as it can. It is for one goroutine.
type Conn struct {
	net.Conn
	in      *bufio.Reader
	request []byte
}

// Dial connects to a host:port. The connection fails after lifetime, so that no server can hold it for ever.
func Dial(addr string, lifetime time.Duration) (*Conn, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: conn, in: bufio.NewReader(conn)}, conn.SetDeadline(time.Now().Add(lifetime))
}

// Check sends GET /v1/check, and fails unless the answer is 200.
func (c *Conn) Check(raw string) error {
	c.request = append(c.request[:0], "GET /v1/check HTTP/1.1\r\nHost: api\r\nAuthorization: Bearer "...)
	c.request = append(append(c.request, raw...), "\r\n\r\n"...)
	if _, err := c.Write(c.request); err != nil {
		return err
	}
	return readOK(c.in)
}

// readOK reads an answer with a Content-Length.
func readOK(in *bufio.Reader) error {
	line, err := in.ReadSlice('\n')
	if err != nil {
		return err
	}
	if !bytes.HasPrefix(line, []byte("HTTP/1.1 200")) {
		return fmt.Errorf("the answer is %q", line)
	}
	length := 0
	for {
		if line, err = in.ReadSlice('\n'); err != nil {
			return err
		}
		line = bytes.TrimSpace(line)
		if len(line) == 0 {
			_, err := in.Discard(length)
			return err
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		if bytes.EqualFold(name, []byte("Content-Length")) {
			if length, err = strconv.Atoi(string(bytes.TrimSpace(value))); err != nil {
				return err
			}
		}
	}
}
