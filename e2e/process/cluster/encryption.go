package cluster

import (
	"crypto/rand"
	"fmt"
	"os"
)

// NewKeyFile writes a random master key or backup key.
func NewKeyFile(path string) error {
	key := make([]byte, 32)
	rand.Read(key)
	return os.WriteFile(path, fmt.Appendf(nil, "%x\n", key), 0o600)
}

// Encryption is configuration for stores and PD, in dotted keys.  The data key changes every second.
func Encryption(keyFile string) string {
	return fmt.Sprintf(`security.encryption.data-encryption-method = "aes256-ctr"
security.encryption.data-key-rotation-period = "1s"
security.encryption.master-key = {type = "file", path = %q}
`, keyFile)
}
