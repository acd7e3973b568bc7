package token

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"rescind/token/jwe"
)

// relaxations are the settings for libraries' tokens. TestAttacksWithEachSetting repeats the attacks under each.
var relaxations = map[string]struct {
	apply func(*TrustedIssuer)

	// accepts matches the rows of the attack tables that the setting exists to accept, or is nil.
	accepts *regexp.Regexp
}{
	"allow-no-iss":         {noIss, regexp.MustCompile(`^Issuer/missing$`)},
	"issuer-aliases":       {func(i *TrustedIssuer) { i.IssuerAliases = []string{i.Issuer + "-old"} }, nil},
	"issued-at-claim":      {func(i *TrustedIssuer) { i.IssuedAtClaim = "orig_iat" }, nil},
	"access-lifetime":      {func(i *TrustedIssuer) { i.AccessLifetime = DefaultMaxLifetime }, nil},
	"refresh-window":       {func(i *TrustedIssuer) { i.RefreshWindow = time.Hour }, nil},
	"require-claims":       {func(i *TrustedIssuer) { i.RequireClaims = []string{"iss"} }, nil},
	"refuse-claims":        {func(i *TrustedIssuer) { i.RefuseClaims = []string{"reset_for"} }, nil},
	"allow-id-tokens":      {allowIDTokens, regexp.MustCompile(`^AudienceAndType/(ID_token.*|empty_events)$`)},
	"subject-prefix-claim": {func(i *TrustedIssuer) { i.SubjectPrefixClaim = "tenant" }, nil},
	"allow-short-secret":   {func(i *TrustedIssuer) { i.AllowShortSecret = true }, nil},
	"allow-unsigned-jwe": {func(i *TrustedIssuer) {
		i.AllowUnsignedJWE, i.DecryptionKeys = true, []jwe.Key{dirKey()}
	}, regexp.MustCompile(`^CritAndOtherForms/JWE$`)}, // then refused for its key, not its form
	"lenient-claims": {lenient, regexp.MustCompile(
		`^(IdentifierTypes|Issuer|Expiry|Future|AudienceAndType)/.*(empty|null|null#01|numbers?|string|exponent)$`)},
}

const underSetting = "TestAttacksWithEachSetting/"

// settingOf returns the setting under which t runs, or "", and the rest of its name.
func settingOf(t testing.TB) (setting, rest string) {
	if name, ok := strings.CutPrefix(t.Name(), underSetting); ok {
		setting, rest, _ = strings.Cut(name, "/")
	}
	return setting, rest
}

// relaxed returns issuers with the setting under which t runs.
func relaxed(t testing.TB, issuers []TrustedIssuer) []TrustedIssuer {
	if setting, _ := settingOf(t); setting != "" {
		issuers = append([]TrustedIssuer(nil), issuers...)
		relaxations[setting].apply(&issuers[0])
	}
	return issuers
}

// settingAccepts reports whether t is a row that its setting exists to accept.
func settingAccepts(t testing.TB) bool {
	setting, row := settingOf(t)
	accepts := relaxations[setting].accepts
	return accepts != nil && accepts.MatchString(row)
}

func TestAttacksWithEachSetting(t *testing.T) {
	attacks := map[string]func(*testing.T){
		"IdentifierTypes": TestAttackIdentifierTypes, "Issuer": TestAttackIssuer, "Expiry": TestAttackExpiry,
		"Future": TestAttackFuture, "TokensOfATransmitter": TestAttackTokensOfATransmitter,
		"AudienceAndType": TestAttackAudienceAndType, "CritAndOtherForms": TestAttackCritAndOtherForms,
		"JSON": TestAttackJSON, "NormalFormsAreDifferent": TestAttackNormalFormsAreDifferent,
		"IssuersDoNotShareKeys": TestAttackIssuersDoNotShareKeys, "Cache": TestAttackCache, "Canary": TestAttackCanary,
		"RevokeBeforeIssue": TestAttackRevokeBeforeIssue, "NoneAndConfusion": TestAttackNoneAndConfusion,
		"KeysInHeaderAreIgnored": TestAttackKeysInHeaderAreIgnored, "KeyID": TestAttackKeyID,
		"Signatures": TestAttackSignatures, "MalleableSignature": TestAttackMalleableSignatureHasNoSecondIdentity,
		"EncryptionIsOffByDefault": TestAttackEncryptionIsOffByDefault,
	}
	for setting := range relaxations {
		for name, attack := range attacks {
			if setting == "allow-unsigned-jwe" && name == "EncryptionIsOffByDefault" {
				continue // the setting needs a decryption key
			}
			// Expiry also checks that a token of the maximum lifetime passes, and a refresh window refuses that.
			if setting != "refresh-window" || name != "Expiry" {
				t.Run(setting+"/"+name, attack)
			}
		}
	}
}
