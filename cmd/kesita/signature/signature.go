// Package signature signs the images and the evidence of a release, and applications do not need it. It uses Ed25519, in DSSE
// envelopes: the form that cosign and in-toto read.
package signature

import (
	"crypto/ed25519"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// ErrUntrusted says that no trusted key signed a document as it is.
var ErrUntrusted = errors.New("no trusted key signed it")

// Trusted are the keys whose signatures count.
type Trusted []ed25519.PublicKey

// ParseKey reads a private key in PEM. Its error shows nothing of the text.
func ParseKey(text string) (ed25519.PrivateKey, error) {
	if block, _ := pem.Decode(withoutMark(text)); block != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, is := parsed.(ed25519.PrivateKey); is {
			return key, nil
		}
	}
	return nil, errors.New("no private Ed25519 key in PEM; kesita release key makes one")
}

// ParseTrusted reads the public keys of a text in PEM. It is an error if there is none.
func ParseTrusted(text string) (Trusted, error) {
	var keys Trusted
	for block, rest := pem.Decode(withoutMark(text)); block != nil; block, rest = pem.Decode(rest) {
		parsed, _ := x509.ParsePKIXPublicKey(block.Bytes)
		if key, is := parsed.(ed25519.PublicKey); is {
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("no public Ed25519 key in PEM; kesita release key writes that of a private one")
	}
	return keys, nil
}

// withoutMark removes the byte order mark of some editors, which would hide the first key.
func withoutMark(text string) []byte { return []byte(strings.TrimPrefix(text, "\ufeff")) }

type envelope struct {
	Type       string `json:"payloadType"`
	Payload    []byte `json:"payload"`
	Signatures []seal `json:"signatures"`
}

type seal struct {
	Value []byte `json:"sig"`
}

// message is what is signed. It has the media type, so that no document passes for one of another kind.
func message(mediaType string, payload []byte) []byte {
	return fmt.Appendf(nil, "DSSEv1 %d %s %d %s", len(mediaType), mediaType, len(payload), payload)
}

// Seal returns a signed envelope with the JSON of a document.
func Seal(key ed25519.PrivateKey, mediaType string, document any) ([]byte, error) {
	payload, err := json.Marshal(document)
	if err != nil {
		return nil, fmt.Errorf("sign: %w", err)
	}
	return json.MarshalIndent(envelope{mediaType, payload, []seal{{ed25519.Sign(key, message(mediaType, payload))}}}, "", "  ")
}

// Open reads the document of an envelope, or returns ErrUntrusted.
func (t Trusted) Open(sealed []byte, mediaType string, document any) error {
	var e envelope
	if json.Unmarshal(sealed, &e) != nil {
		return ErrUntrusted
	}
	for _, one := range e.Signatures {
		if t.Signed(message(mediaType, e.Payload), one.Value) {
			return json.Unmarshal(e.Payload, document)
		}
	}
	return ErrUntrusted
}

// Signed says whether signature is that of a trusted key over exactly these bytes.
func (t Trusted) Signed(message, signature []byte) bool {
	return slices.ContainsFunc(t, func(key ed25519.PublicKey) bool { return ed25519.Verify(key, message, signature) })
}
