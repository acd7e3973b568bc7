package keys

import (
	"bytes"
	"errors"
	"slices"
)

// ErrPublished refuses a secret for which IsPublished holds.
var ErrPublished = errors.New("the HMAC secret is a well-known example, so anybody can sign tokens; replace it with " +
	"random bytes")

// publishedSecrets are the HMAC secrets of documentation and tutorials that could pass for good ones.
var publishedSecrets = []string{
	"a-string-secret-at-least-256-bits-long",
	"a-valid-string-secret-that-is-at-least-384-bits-long",
	"a-valid-string-secret-that-is-at-least-512-bits-long-which-is-very-long",
	"my-32-character-ultra-secure-and-ultra-long-secret",
	"AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow",
	"9a4f2c8d3b7a1e6f45c8a0b3f267d8b1d4e6f3c8a9d2b5f8e3a9c8b5f6v8a3d9",
	"404E635266556A586E3272357538782F413F4428472B4B6250645367566B5970",
	"09d25e094faa6ca2556c818166b7a9563b93f7099f6f0f4caa6cf63b88e8d3e7",                                     // FastAPI
	"DO NOT USE THIS VALUE. INSTEAD, CREATE A COMPLEX SECRET AND KEEP IT SAFE OUTSIDE OF THE SOURCE CODE.", // NestJS
	"Secret key. You can use `mix guardian.gen.secret` to get one",                                         // Guardian
	"super-secret-jwt-token-with-at-least-32-characters-long",                                              // Supabase
	"your-super-secret-jwt-token-with-at-least-32-characters-long",
	"SecretKey012345678901234567890123456789012345678901234567890123456789", // Nacos
	"replace-with-secure-random-value",                                      // Directus
	"replace-with-random-value",
}

// IsPublished reports whether secret is one that anybody can look up.
func IsPublished(secret []byte) bool {
	return slices.Contains(publishedSecrets, string(bytes.TrimSpace(secret)))
}
