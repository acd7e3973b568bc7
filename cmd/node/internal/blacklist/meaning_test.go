package blacklist

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const (
	uuid1 = "3c1d5b7e-0a42-4e19-b6f8-27d9c0e4a153"
	uuid2 = "e85a2f60-7b13-4c9d-a4e2-90c6d1f3b748"
)

func TestNoRowIsTakenForAHeaderOrTitle(t *testing.T) {
	const unclear, both = "0 !header or data", "1 jti " + uuid1 + " / 2 jti " + uuid2
	first, second := Options{IDColumn: "1"}, Options{IDColumn: "2"}
	users := Options{IDColumn: "1", Scope: "sub"}
	check(t, map[string]file{
		"a type":           {text: uuid1 + ",refresh_token\n" + uuid2 + ",refresh_token\n", want: both, opts: first},
		"a type first":     {text: "jti; " + uuid1 + "\njti; " + uuid2, want: both, opts: second},
		"one row":          {text: uuid2 + "\ttoken", want: "1 jti " + uuid2, opts: first},
		"no column":        {text: uuid1 + ",token\n" + uuid2 + ",token\n" + uuid1 + ",x\n", want: "0 !--id-column"},
		"only letters":     {text: "QxRbTz,token\nHn42k9,access_token\n", want: "1 jti QxRbTz / 2 jti Hn42k9", opts: first},
		"users":            {text: "ada,token\nbob,token\n", want: "1 sub ada / 2 sub bob", opts: users},
		"users by scope":   {text: "sub,ada\nsub,bob\n", want: "0 !--id-column"},
		"a user by scope":  {text: "sub,ada\n", want: unclear},
		"either":           {text: "ada,token\n7,cookie\n", want: unclear, opts: users},
		"names":            {text: "Ada L,x\nbob,token\n", want: "1 sub Ada L / 2 sub bob", opts: users},
		"a user named key": {text: "Ada L\nkey\nbob\n", want: "1 sub Ada L / 2 sub key / 3 sub bob", opts: subs},
		"a row above":      {text: uuid1 + ",2026-12-31 10:00:00\njti,exp\n" + uuid2 + ",\n", want: "0 !line 1 above"},
		"a time above":     {text: "2026-12-31 10:00:00,a\nexp,jti\n,b\n", want: "0 !line 1 above"},
		"a list above":     {text: uuid1 + "\njti\n" + uuid2, want: "0 !line 1 above"},
		"a token above":    {text: "Bearer " + jwt + "\ntoken\n" + jwt, want: "0 !line 1 above"},
		"unknown header":   {text: "username\n7\n8\n", want: unclear, opts: subs},
		"unknown headers":  {text: "Kennung;Art\n" + uuid1 + ";x\n", want: unclear, opts: first},

		"header, by position": {text: "Kennung,exp\na,1798711200\n", want: "2 jti a END", opts: first},
		"header, by name":     {text: "x5t_s256,2026\na,b\n", want: "2 jti a", opts: Options{IDColumn: "x5t_s256"}},
		"titles": {
			text: "Blacklist,\nExported by,Ada\nDate:,2026-01-01\n2026 Q1 logouts,\n# note\njti,exp\na,\n", want: "7 jti a",
		},
	})
}

func TestTablesOfValidTokensAreRefused(t *testing.T) {
	const simplejwt, devise = "0 !join token_blacklist_blacklistedtoken", "0 !from jwt_denylist"
	const outstanding = "id,token,created_at,expires_at,user_id,jti\n1,,,,7,a\n"
	check(t, map[string]file{
		"simplejwt":        {text: outstanding, want: simplejwt},
		"by token":         {text: outstanding, want: simplejwt, opts: Options{IDColumn: "token"}},
		"by session":       {text: outstanding, want: simplejwt, opts: Options{Scope: "sid"}},
		"insisted":         {text: outstanding, want: "2 jti a", opts: Options{Insist: true}},
		"Django's admin":   {text: ";JTI;User;Token;Created at;Expires at\n0;a;7;;;\n", want: simplejwt},
		"devise-jwt":       {text: "id,jti,aud,exp,admin_id,created_at\n1,a,,,7,\n", want: devise},
		"as JSON":          {text: `[{"jti":"a","exp":null},{"id":2,"jti":"b","aud":"x","exp":null}]`, want: devise},
		"as NDJSON":        {text: `{"id":1,"jti":"a","aud":null,"exp":null,"user_id":7}`, want: devise},
		"devise's users":   {text: "id,email,encrypted_password,jti\n1,x,y,a\n", want: "0 !table of users"},
		"a flag":           {text: "jti,is_active\na,t\n", want: "0 !column is_active"},
		"a flag and proof": {text: "jti,status,revoked_on\na,x,2026-01-01\nb,y,\n", want: "2 jti a / 3 !may be valid"},
	})
}

func TestASharedPrefixStopsTheImport(t *testing.T) {
	const a, b = "Hn42kQx9BvTe71Lm", "c0RfW8yJ3pZa6DsU"
	for _, prefix := range []string{"shop-", "shop_prod_", "shop:", "db:0:", "shop/bl/", "shop.", "myshop", "{shop}:x-"} {
		x, y, stops := prefix+a, prefix+b, fmt.Sprintf("0 !--strip-prefix %q", prefix)
		check(t, map[string]file{
			"list":      {text: x + "\n" + y, want: stops},
			"table":     {text: "key,value\n" + x + ",1\n" + y + ",1\n", want: stops},
			"sessions":  {text: "sid\n" + x + "\n" + y, want: stops},
			"JSON":      {text: `["` + x + `","` + y + `"]`, want: stops},
			"NDJSON":    {text: `{"jti":"` + x + `"}` + "\n" + `{"jti":"` + y + `"}`, want: stops},
			"other key": {text: "other\n" + x + "\n" + y + "\n" + prefix + "9" + a, want: "0 !", opts: jtis},
			"one UUID":  {text: prefix + uuid1, want: stops},
			"stripped":  {text: x + "\n" + y, want: "1 jti " + a + " / 2 jti " + b, opts: Options{StripPrefix: &prefix}},
			"insisted":  {text: x + "\n" + y, want: "1 jti " + x + " / 2 jti " + y, opts: Options{Insist: true}},
			"kept":      {text: x + "\n" + y, want: "1 jti " + x + " / 2 jti " + y, opts: Options{StripPrefix: new("")}},
		})
	}
	stripping := func(prefix string) Options { return Options{StripPrefix: &prefix} }
	check(t, map[string]file{
		"Laravel":        {text: "laravel-cache-" + a, want: `1 !--strip-prefix "laravel-cache-"`},
		"Laravel's rows": {text: "key\nlaravel_cache" + a, want: `2 !--strip-prefix "laravel_cache"`},
		"before a token": {text: "shop" + jwt, want: "1 !--strip-prefix"},
		"a wrong prefix": {text: "shop-" + a + "\nshop-" + b, want: `0 !"shop-"`, opts: stripping("app-")},
		"a short prefix": {text: "shop-" + a + "\nshop-" + b, want: `0 !"shop-"`, opts: stripping("shop")},
		"two kinds":      {text: "app:at:" + a + "\napp:rt:" + b, want: `0 !"app:rt:"`, opts: stripping("app:")},
		"users":          {text: "out:7\nout:8\n", want: `0 !"out:"`, opts: subs},
		"banned users":   {text: "banned_7\nbanned_8\n", want: `0 !"banned_"`, opts: subs},

		"an issuer's users": {text: "user_2Nq\nuser_2Xb\n", want: "1 sub user_2Nq / 2 sub user_2Xb", opts: subs},
		"numbered":          {text: "t-id-1\nt-id-2\n", want: "1 jti t-id-1 / 2 jti t-id-2"},
	})
}

func TestOtherSharedTextStopsTheImport(t *testing.T) {
	random := []string{"Hn42kQx9BvTe71Lm", "c0RfW8yJ3pZa6DsU", "7TqLw0xVe5NbK2sA"}
	list := func(ids []string, prefix, suffix string) string {
		return prefix + strings.Join(ids, suffix+"\n"+prefix) + suffix
	}
	for _, ids := range [][]string{random, {uuid1, uuid2}} {
		for _, prefix := range []string{"MyShop", "jwt", "t_", "bad-"} {
			check(t, map[string]file{
				prefix: {text: list(ids, prefix, ""), want: fmt.Sprintf("0 !--strip-prefix %q", prefix)},
			})
		}
		for _, around := range [][2]string{{"", "_revoked"}, {"", ":1"}, {"", "=true"}, {"{", "}"}, {"b'", "'"}} {
			text := list(ids[:2], around[0], around[1])
			x, y, _ := strings.Cut(text, "\n")
			check(t, map[string]file{
				around[1]:  {text: text, want: fmt.Sprintf("0 !end in %q", around[1])},
				"insisted": {text: text, want: "1 jti " + x + " / 2 jti " + y, opts: Options{Insist: true}},
			})
		}
	}
	check(t, map[string]file{
		"a part": {text: list(random, "shop_prod_", ""), want: `0 !"shop_prod_"`, opts: Options{StripPrefix: new("shop_")}},
		"base64": {text: "Hn42kQ==\nc0RfWQ==", want: "1 jti Hn42kQ== / 2 jti c0RfWQ=="},
		"users":  {text: "a@x.example\nb@x.example", want: "1 sub a@x.example / 2 sub b@x.example", opts: subs},
	})
}

func TestAColumnOfTypesStopsTheImport(t *testing.T) {
	const stops, rows = "0 !words that repeat", "refresh," + uuid1 + "\naccess,a1b2\nrefresh," + uuid2 + "\n"
	check(t, map[string]file{
		"by position":     {text: rows, want: stops, opts: Options{IDColumn: "1"}},
		"by its name":     {text: "id,exp\nLogout,\nLogout,\n", want: stops},
		"insisted":        {text: "jti\nabc\nabc\n", want: "2 jti abc / 3 jti abc", opts: Options{Insist: true}},
		"a repeated jti":  {text: uuid1 + "\n" + uuid1, want: "1 jti " + uuid1 + " / 2 jti " + uuid1},
		"a repeated user": {text: "sub\nada\nada\n", want: "2 sub ada / 3 sub ada"},
	})
}

// TestRandomIdentifiersAreAllRead: no usual form of identifier passes for a header, a title or a key, even if sorted.
func TestRandomIdentifiersAreAllRead(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	text := func(alphabet string, n int) string {
		b := make([]byte, n)
		for i := range b {
			b[i] = alphabet[random.IntN(len(alphabet))]
		}
		return string(b)
	}
	const hex, letters = "0123456789abcdef", "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	for name, newID := range map[string]func() string{
		"UUID":      func() string { return text(hex, 8) + uuid1[8:24] + text(hex, 12) },
		"UUIDv7":    func() string { return "0193a5b2-7c01-7" + text(hex, 3) + "-8000-" + text(hex, 12) },
		"hex":       func() string { return text(hex, 32) },
		"Laravel":   func() string { return text(letters+hex[:10], 16) },
		"base64url": func() string { return text(letters+hex[:10]+"-_", 22) },
		"ULID":      func() string { return "01JGXW" + text("0123456789ABCDEFGHJKMNPQRSTVWXYZ", 20) },
	} {
		for range 100 {
			ids := make([]string, 1+random.IntN(6))
			for i := range ids {
				ids[i] = newID()
			}
			slices.Sort(ids)
			for _, rest := range []string{"\n", ",refresh_token\n"} {
				rows := rowsOf(t, strings.NewReader(strings.Join(ids, rest)+rest), Options{IDColumn: "1"})
				if len(rows) != len(ids) || strings.Contains(strings.Join(rows, ""), "!") {
					t.Fatalf("%s: %q gave %q", name, ids, rows)
				}
			}
		}
	}
}

// TestNoTokenIsSentUninspected: a node would end the session of such a token.
func TestNoTokenIsSentUninspected(t *testing.T) {
	r, err := Open(strings.NewReader("a\n"+jwt+"\n"), Options{})
	if err != nil {
		t.Fatal(err)
	}
	down := errors.New("the node is down")
	r.NarrowTokens(func(string) (Claims, error) { return Claims{}, down })
	if row, err := r.Next(); err != nil || row.Err != nil {
		t.Fatal(err, row.Err)
	}
	if row, err := r.Next(); !errors.Is(err, down) || row.Request != nil {
		t.Errorf("got %s, %v", row.Request, err)
	}
}
