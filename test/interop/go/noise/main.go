// Command noise is one end of a stream, as docs/internals/protocol.md specifies it, on
// github.com/flynn/noise. It sends its standard input as its message, and prints the other
// end's message in hex. A listener prints its port first.
//
//	noise dial|listen ADDRESS HEXKEY LABEL
package main

import (
	"bytes"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"slices"
	"time"

	"github.com/flynn/noise"
)

const (
	labelMark  = 0xf4
	noiseMark  = 0x11
	lastFrame  = 0x80
	frameBytes = 65536
	// A Noise message with this much plaintext is continued by the next.
	fullBytes = noise.MaxMsgLen - 16
)

func main() {
	role, address, label := os.Args[1], os.Args[2], []byte(os.Args[4])
	key := must(hex.DecodeString(os.Args[3]))
	message := must(io.ReadAll(os.Stdin))
	state := must(noise.NewHandshakeState(noise.Config{
		CipherSuite:           noise.NewCipherSuite(noise.DH25519, noise.CipherAESGCM, noise.HashSHA256),
		Pattern:               noise.HandshakeNN,
		Initiator:             role == "dial",
		Prologue:              label,
		PresharedKey:          must(hkdf.Key(sha256.New, key, nil, "networkdb stream v1", 32)),
		PresharedKeyPlacement: 0,
	}))
	header := slices.Concat([]byte{labelMark, byte(len(label))}, label, []byte{noiseMark, 1})
	if role == "dial" {
		conn := within(must(net.Dial("tcp", address)))
		hello, _, _, err := state.WriteMessage(nil, nil)
		check(err)
		write(conn, header, hello)
		expect(conn, []byte{noiseMark})
		_, sending, receiving, err := state.ReadMessage(nil, read(conn))
		check(err)
		send(conn, sending, message)
		fmt.Printf("%x\n", receive(conn, receiving))
		return
	}
	listener := must(net.Listen("tcp", address))
	fmt.Println(listener.Addr().(*net.TCPAddr).Port)
	conn := within(must(listener.Accept()))
	expect(conn, header)
	_, _, _, err := state.ReadMessage(nil, read(conn))
	check(err)
	reply, receiving, sending, err := state.WriteMessage(nil, nil)
	check(err)
	write(conn, []byte{noiseMark}, reply)
	fmt.Printf("%x\n", receive(conn, receiving))
	send(conn, sending, message)
}

// send writes a message in raw frames.
func send(conn net.Conn, cipher *noise.CipherState, message []byte) {
	for len(message) > 0 {
		data := message[:min(len(message), frameBytes)]
		message = message[len(data):]
		record := slices.Concat([]byte{0}, data)
		if len(message) == 0 {
			record[0] = lastFrame
		}
		for size := fullBytes; size == fullBytes; record = record[size:] {
			size = min(len(record), fullBytes)
			write(conn, nil, must(cipher.Encrypt(nil, nil, record[:size])))
		}
	}
}

// receive reads a message in raw frames.
func receive(conn net.Conn, cipher *noise.CipherState) (message []byte) {
	for {
		var record []byte
		for size := fullBytes; size == fullBytes; {
			piece := must(cipher.Decrypt(nil, nil, read(conn)))
			record, size = append(record, piece...), len(piece)
		}
		if record[0]&^lastFrame != 0 {
			log.Fatal("a frame is compressed")
		}
		message = append(message, record[1:]...)
		if record[0] == lastFrame {
			return message
		}
	}
}

func write(conn net.Conn, before, message []byte) {
	length := binary.BigEndian.AppendUint16(nil, uint16(len(message)))
	must(conn.Write(slices.Concat(before, length, message)))
}

func read(conn net.Conn) []byte {
	return take(conn, int(binary.BigEndian.Uint16(take(conn, 2))))
}

func expect(conn net.Conn, wanted []byte) {
	if got := take(conn, len(wanted)); !bytes.Equal(got, wanted) {
		log.Fatalf("expected %x, got %x", wanted, got)
	}
}

func take(conn net.Conn, size int) []byte {
	got := make([]byte, size)
	must(io.ReadFull(conn, got))
	return got
}

func within(conn net.Conn) net.Conn {
	check(conn.SetDeadline(time.Now().Add(time.Minute)))
	return conn
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
