package issuer

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/input"
)

// Limits of a file with certificates and keys.
const (
	MaxFile     = 256 << 10
	maxInFile   = 64      // certificates and keys
	maxKeyBytes = 5 << 10 // as DER: RSA with 8192 bits
)

// contents is what files hold. Errors about them never quote them.
type contents struct {
	certs []*x509.Certificate
	keys  []crypto.Signer
}

var (
	errEncrypted = errors.New("holds an encrypted key: decrypt it with `openssl pkey -in FILE -out plain.key`")
	errPKCS7     = errors.New("is in the format PKCS #7: convert it with `openssl pkcs7 -print_certs -in FILE -out chain.pem`")
	errPKCS12    = errors.New("is in the format PKCS #12: convert it with `openssl pkcs12 -nodes -in FILE -out both.pem`")
	errNothing   = errors.New("holds neither a certificate nor a private key: expected PEM, which has lines like -----BEGIN CERTIFICATE-----, or DER")
)

// mistaken explains the blocks that people take for a certificate or its key.
var mistaken = map[string]error{
	"ENCRYPTED PRIVATE KEY":   errEncrypted,
	"PKCS7":                   errPKCS7,
	"CERTIFICATE REQUEST":     errors.New("holds a request for a certificate: use the certificate that the CA sent back"),
	"NEW CERTIFICATE REQUEST": errors.New("holds a request for a certificate: use the certificate that the CA sent back"),
	"PUBLIC KEY":              errors.New("holds a public key: use the certificate and its private key"),
	"OPENSSH PRIVATE KEY":     errors.New("holds a key for SSH: use the private key of the certificate"),
}

// PEM returns the certificates and private keys in a file as plain PEM, and nothing else. The
// file is PEM as people save and paste it, or DER. An error continues the name of the file.
func PEM(file []byte) ([]byte, error) {
	var c contents
	if err := c.read(file); err != nil {
		return nil, err
	}
	out := encodeChain(c.certs)
	for _, k := range c.keys {
		key, err := encodeKey(k)
		if err != nil {
			return nil, err
		}
		out = append(out, key...)
	}
	return out, nil
}

func encodeChain(certs []*x509.Certificate) []byte {
	var out []byte
	for _, c := range certs {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
	}
	return out
}

func encodeKey(k crypto.Signer) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(k)
	if err != nil {
		return nil, errors.New("holds a key that cannot be stored: use RSA, ECDSA or Ed25519")
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// read adds the contents of a file.
func (c *contents) read(file []byte) error {
	switch {
	case len(file) > MaxFile:
		return fmt.Errorf("is larger than %d KiB: use only the certificate, its chain and its key", MaxFile>>10)
	case len(bytes.TrimSpace(file)) == 0:
		return errors.New("is empty")
	}
	text, err := input.Text(file)
	if err != nil {
		text = file // DER, or remarks in another encoding around the blocks
	}
	if bytes.Contains(text, []byte("-----BEGIN ")) {
		return c.readPEM(string(text))
	}
	return c.readDER(file)
}

// readPEM is more lenient than encoding/pem, which skips in silence the blocks that are
// indented, or were joined without a line break.
func (c *contents) readPEM(text string) error {
	before, empty := len(c.certs)+len(c.keys), errNothing
	for {
		_, rest, found := strings.Cut(text, "-----BEGIN ")
		if !found {
			break
		}
		kind, rest, _ := strings.Cut(rest, "-----")
		body, rest, ended := strings.Cut(rest, "-----END "+kind+"-----")
		if text = rest; !ended {
			return errors.New("is cut off: a block has no line with -----END")
		}
		if kind == "ENCRYPTED PRIVATE KEY" || strings.Contains(body, ",ENCRYPTED") {
			return errEncrypted
		}
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(strings.ReplaceAll(body, `\n`, " ")), ""))
		switch kind {
		case "CERTIFICATE", "X509 CERTIFICATE":
			if err == nil {
				err = c.addCertificates(der)
			}
			if err != nil {
				return fmt.Errorf("has a damaged certificate (%w): get the file again", err)
			}
		case "PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY":
			if err != nil || !c.addKey(der) {
				return errors.New("has a key that is damaged, or is neither RSA of up to 8192 bits nor ECDSA nor Ed25519")
			}
		default: // such as the parameters of a curve
			if mistaken[kind] != nil {
				empty = mistaken[kind]
			}
		}
		if err := c.checkCount(); err != nil {
			return err
		}
	}
	if len(c.certs)+len(c.keys) == before {
		return empty
	}
	return nil
}

func (c *contents) checkCount() error {
	if len(c.certs)+len(c.keys) > maxInFile {
		return fmt.Errorf("holds more than %d certificates and keys: use only those of one chain", maxInFile)
	}
	return nil
}

func (c *contents) readDER(der []byte) error {
	if c.addCertificates(der) == nil || c.addKey(der) {
		return c.checkCount()
	}
	const pkcs = "\x2a\x86\x48\x86\xf7\x0d\x01" // 1.2.840.113549.1
	switch head := string(der[:min(len(der), 32)]); {
	case head[0] != 0x30:
	case strings.Contains(head, "\x02\x01\x03\x30"):
		return errPKCS12
	case strings.Contains(head, pkcs+"\x07\x02"):
		return errPKCS7
	case strings.Contains(head, pkcs+"\x05"), strings.Contains(head, pkcs+"\x0c"):
		return errEncrypted
	}
	return errNothing
}

func (c *contents) addCertificates(der []byte) error {
	certs, err := x509.ParseCertificates(der)
	if err != nil {
		return errors.New(tidy(err.Error()))
	}
	c.certs = append(c.certs, certs...)
	return nil
}

func (c *contents) addKey(der []byte) bool {
	if len(der) > maxKeyBytes {
		return false
	}
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		key, err = x509.ParsePKCS1PrivateKey(der)
	}
	if err != nil {
		key, err = x509.ParseECPrivateKey(der)
	}
	signer, ok := key.(crypto.Signer)
	if ok = ok && err == nil; ok {
		c.keys = append(c.keys, signer)
	}
	return ok
}
