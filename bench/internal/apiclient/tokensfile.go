package apiclient

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"rescind/internal/base/userfile"
)

const maxTokensFile = 64 << 20

// readTokens returns the tokens of --tokens-file, which requests carry at the place to.
func readTokens(path string, to place) ([]Token, error) {
	text, err := userfile.ReadText(path, maxTokensFile)
	if err != nil {
		return nil, fmt.Errorf("--tokens-file: %w", userfile.Redact(err))
	}
	tokens, err := parseTokens(string(text), cmp.Or(to, bearer))
	if err != nil {
		return nil, fmt.Errorf("--tokens-file: %w", err)
	}
	return tokens, nil
}

// parseTokens reads one token a line. It skips empty lines, comments and repeated tokens.
//
// JWTs are recognizable, so a file of JWTs may also have a heading, and other columns. In a file of opaque tokens,
// each line must have one word.
func parseTokens(text string, to place) (tokens []Token, err error) {
	withoutBars := strings.ReplaceAll(text, "|", " ")
	hasJWTs := slices.ContainsFunc(wordsOf(withoutBars), isJWT)
	if hasJWTs { // A vertical bar separates columns here, but it is part of an opaque token of Laravel Sanctum.
		text = withoutBars
	}

	isListed := map[string]bool{}
	for i, line := range strings.Split(text, "\n") {
		line = userfile.Token(line)
		if strings.HasPrefix(line, "#") {
			continue
		}

		words := wordsOf(line)
		if hasJWTs {
			words, err = jwtsAmong(words, len(tokens) == 0)
		}
		switch {
		case err != nil:
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		case len(words) == 0:
			continue
		case len(words) > 1 || !isSendable(words[0]):
			return nil, fmt.Errorf("line %d must have one token, and has other text or several tokens", i+1)
		case isListed[words[0]]:
			continue
		}

		isListed[words[0]] = true
		source := fmt.Sprintf("the token in line %d of --tokens-file", i+1)
		tokens = append(tokens, Token{value: words[0], places: []place{to}, source: source})
	}

	if len(tokens) == 0 {
		return nil, errors.New("the file has no token")
	}
	return tokens, nil
}

// wordsOf splits text at blanks and at the separators of spreadsheets, and removes quotes.
func wordsOf(text string) (words []string) {
	isSeparator := func(c rune) bool { return unicode.IsSpace(c) || strings.ContainsRune(",;\x1a", c) }
	for word := range strings.FieldsFuncSeq(text, isSeparator) {
		if word = userfile.Token(strings.Trim(word, "|")); word != "" {
			words = append(words, word)
		}
	}
	return words
}

// jwtsAmong returns the JWTs among the words of a line. It fails if a word is a part of one, as after a line was
// wrapped, and if the line has only other text, such as a script's error.
func jwtsAmong(words []string, mayBeHeading bool) (jwts []string, err error) {
	for _, word := range words {
		if isJWT(word) {
			jwts = append(jwts, word)
		} else if strings.Contains(word, "eyJ") {
			return nil, errors.New("a JWT is incomplete, or has other characters around it")
		}
	}
	if len(words) > 0 && len(jwts) == 0 && !mayBeHeading {
		return nil, errors.New("it has no JWT, unlike the lines before it; remove it, or begin it with #")
	}
	return jwts, nil
}
