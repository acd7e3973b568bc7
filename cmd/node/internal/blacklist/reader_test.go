package blacklist

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

const jwt = "eyJhbGciOiJIUzI1NiJ9.eyJqdGkiOiJhIn0.c2ln"

// rowsOf returns each row as its number, followed by the values of its request or by "!" and its error.
func rowsOf(t *testing.T, in io.Reader, opts Options) (rows []string) {
	t.Helper()
	r, err := Open(in, opts)
	for err == nil {
		var row Row
		if row, err = r.Next(); err != nil {
			break
		}
		if row.Err != nil {
			rows = append(rows, fmt.Sprintf("%d !%v", row.Number, row.Err))
			continue
		}
		var request map[string]any
		if err := json.Unmarshal(row.Request, &request); err != nil {
			t.Fatalf("%s: %v", row.Request, err)
		}
		text := fmt.Sprint(row.Number)
		for _, name := range revocationMembers {
			if value, ok := request[name]; ok {
				text += fmt.Sprint(" ", value)
			}
		}
		rows = append(rows, strings.NewReplacer(jwt, "JWT", "2026-12-31T10:00:00Z", "END").Replace(text))
	}
	if err != io.EOF {
		rows = append(rows, "0 !"+err.Error())
	}
	return rows
}

// file is a test case. want lists the rows, divided by " / ". After "!" comes a part of the error, and row 0 is the
// whole file.
type file struct {
	text, want string
	opts       Options
}

func check(t *testing.T, files map[string]file) {
	t.Helper()
	for name, f := range files {
		inPieces := iotest.OneByteReader
		if len(f.text) > 1<<20 { // single bytes would take minutes under the race detector
			inPieces = iotest.HalfReader
		}
		for _, in := range []io.Reader{
			strings.NewReader(f.text), inPieces(strings.NewReader("\uFEFF" + f.text)),
			strings.NewReader(strings.ReplaceAll(f.text, "\n", "\r\n")),
		} {
			got, want := rowsOf(t, in, f.opts), strings.Split(f.want, " / ")
			ok := len(got) == len(want) || len(got) == 0 && f.want == ""
			for i := 0; ok && i < len(got); i++ {
				number, cause, fails := strings.Cut(want[i], "!")
				ok = got[i] == want[i] || fails && strings.HasPrefix(got[i], number+"!") && strings.Contains(got[i], cause)
				ok = ok && !(fails && strings.Contains(got[i], "eyJ"))
			}
			if !ok {
				t.Errorf("%s:\ngot  %.600s\nwant %s", name, strings.Join(got, " / "), f.want)
				break
			}
		}
	}
}

var (
	utc   = Options{Zone: time.UTC}
	subs  = Options{Scope: "sub"}
	jtis  = Options{Scope: "jti"}
	redis = Options{StripPrefix: new("blacklist:")}
)

func TestTables(t *testing.T) {
	const end = "2026-12-31 10:00:00+00"
	check(t, map[string]file{
		"empty":       {text: "", want: "0 !--allow-empty"},
		"blank":       {text: "\uFEFF\n \n", want: "0 !--allow-empty"},
		"header only": {text: "jti,exp\n"},
		"psql csv":    {text: "id,jti,exp\n1,a," + end + "\n\n2,b,\n", want: "2 jti a END / 4 jti b"},
		"psql text": {
			text: "jti\texp\na\t" + end + "\nb\t\\N\n\\N\t\\N\n",
			want: "2 jti a END / 3 jti b / 4 !no identifier",
		},
		"psql aligned": {
			text: " id | jti |   exp\n----+-----+------\n  1 | a   | " + end + "\n  2 | b   | \n(2 rows)\n\n",
			want: "3 jti a END / 4 jti b",
		},
		"psql aligned, one column": {text: " jti \n-----\n a\n(1 row)\n", want: "3 jti a"},
		"psql aligned, Auth0":      {text: " sub | exp\n---+---\n auth0|7 | \n", want: "3 sub auth0|7"},
		"psql unaligned":           {text: "jti|exp\na|" + end + "\n(1 row)\n", want: "2 jti a END"},
		"psql expanded":            {text: "-[ RECORD 1 ]\njti | a\n", want: "0 !one line for each row"},
		"mysql batch": {
			text: "JTI\tExpiresAt\na\tNULL\nb\t2026-12-31 10:00:00\n",
			want: "2 jti a / 3 jti b END", opts: utc,
		},
		"mysql table": {
			text: "+----+-----+\n| id | jti |\n+----+-----+\n|  1 | a   |\n+----+-----+\n1 row in set (0.00 sec)\n",
			want: "4 jti a",
		},
		"sqlite3 columns": {
			text: "id  jti  exp\n--  ---  ---\n1   a    " + end + "\n2        " + end,
			want: "3 jti a END / 4 !2 fields",
		},
		"sqlite3 box": {
			text: "┌────┬─────┐\n│ id │ jti │\n├────┼─────┤\n│ 1  │ a   │\n└────┴─────┘\n",
			want: "4 jti a",
		},
		"sqlite3 quoted": {text: "'jti','exp'\n'a',NULL\n", want: "2 jti a"},
		"no header":      {text: "1|a|" + end + "\n2|b|\n", want: "0 !--id-column"},
		"no header, by position": {
			text: "1|a|" + end + "\n2|b|\n", want: "1 jti a END / 2 jti b", opts: Options{IDColumn: "2", ExpiresColumn: "3"},
		},
		"no header, a known word": {text: "1,a,x\n2,b,token\n", want: "1 jti a / 2 jti b", opts: Options{IDColumn: "2"}},
		"Excel": {
			text: "sep=;\nRevoked tokens, all;;\n;;\nJTI;Expires At;\na;31.12.2026 10:00:00;\n;;\n=\"007\"\n",
			want: "5 jti a END / 7 jti 007", opts: utc,
		},
		"title over one column": {text: "Our blacklist\n\njti\na\n", want: "4 jti a"},
		"Mac line ends":         {text: "jti,exp\ra,\rb,\r", want: "2 jti a / 3 jti b"},
		"joined exports":        {text: "jti,exp\na,\n\uFEFFjti,exp\nb,\n", want: "2 jti a / 4 jti b"},
		"quotes": {
			text: "reason,jti\n\"x, \"\"y\"\"\",a\n\"x,\",\"b\r\"\n",
			want: `2 jti a x, "y" / 3 jti b x,`,
		},
		"field over lines": {text: "note,jti\n\"x\ny\",a\nz,b\n", want: "2 jti a / 4 jti b"},
		"stray quote": {
			text: "jti,note\na,\"x\nb,y\nc,\"z\"\n\"d,\n",
			want: "2 jti a / 3 jti b / 4 jti c / 5 !stray quote",
		},
		"slipped fields": {text: "note,jti\nx,y,a\n", want: "2 !3 fields"},
		"long line":      {text: "jti\n" + strings.Repeat("x", 90_000) + "\na\n", want: "2 !80 KiB / 3 jti a"},
		"workbook":       {text: "PK\x03\x04", want: "0 !as CSV"},
	})
}

func TestOnlyAnEmptyExportHasNoRows(t *testing.T) {
	const dump, data = "0 !SQL dump", "0 !no header names"
	check(t, map[string]file{
		"inserts":   {text: "INSERT INTO denylist (id, jti, exp) VALUES (1, 'a', 2);\n", want: dump},
		"pg_dump":   {text: "SET x = 0;\nCOPY public.denylist (id, jti, exp) FROM stdin;\n1\ta\t2\n\\.\n", want: dump},
		"mysqldump": {text: "-- MySQL dump 10.13\n", want: dump},
		"sqlite3":   {text: "BEGIN TRANSACTION;\nCREATE TABLE \"deny list\"(id, jti, exp);\n", want: dump},
		"T-SQL":     {text: "INSERT [dbo].[t] ([id], [jti]) VALUES (1, N'a')\n", want: dump},

		"a scope and a UUID": {text: "jti,ab9f6c1e-58a1-4c57-9d3e-1f2a3b4c5d6e\n", want: data},
		"a type and a token": {text: "access_token," + jwt, want: data},
		"a user":             {text: "sub\t7\n", want: data},
		"the last row":       {text: "a,x\nb,token\n", want: data},

		"unknown columns": {text: "id,jti,type,address2,created_at\n"},
		"psql":            {text: " id | jti \n----+-----\n(0 rows)\n"},
		"a title":         {text: "Revoked tokens;\n;\njti;exp\n"},
		"a title as SQL":  {text: "Insert into Rescind today\njti\na\n", want: "3 jti a"},
	})
}

func TestColumns(t *testing.T) {
	check(t, map[string]file{
		"devise-jwt":         {text: "id,jti,exp\n1,a,2026-12-31 10:00:00\n", want: "2 jti a END", opts: utc},
		"flask-jwt-extended": {text: "id,jti,type,user_id,created_at\n1,a,access,7,2020-01-01 00:00:00\n", want: "2 jti a"},
		"with valid tokens":  {text: "id,jti,revoked\n1,a,f\n2,b,t\n", want: "2 !not revoked / 3 jti b"},
		"simplejwt, joined": {
			text: "id,token,created_at,expires_at,user_id,jti,blacklisted_at\n1," + jwt + ",,1798711200,7,a,2026-01-01\n",
			want: "2 jti a END",
		},
		"simplejwt, not joined": {text: "id,blacklisted_at,token_id\n1,2026-01-01,9\n", want: "2 !join", opts: jtis},
		"a primary key":         {text: "id,created_at\n1,\n", want: "2 !key of the database", opts: jtis},
		"a confirmed number": {
			text: "id,created_at\n1,\n",
			want: "2 jti 1", opts: Options{Scope: "jti", IDColumn: "ID"},
		},
		"tokens":            {text: "id,token,expires_at\n1,Bearer " + jwt + ",?\n2,0a1b,\n", want: "2 JWT / 3 !hash"},
		"hashes":            {text: "id,token_hash,user_id\nu,0a1b,7\n", want: "0 !hash"},
		"an unknown column": {text: "signature,user_id\nx,7\n", want: "0 !signature, user_id"},
		"an unknown token":  {text: "id,auth_token\nu,x\n", want: "0 !--id-column"},
		"a UUID as key":     {text: "id,value\nu," + jwt + "\n", want: "0 !--id-column"},
		"a Redis key":       {text: "key,value\nblacklist:a,1\n", want: "2 jti a", opts: redis},
		"never revoked":     {text: "jti,revoked_at\na,\nb,2026-01-01\n", want: "2 !may be valid / 3 jti b"},
		"other flags": {
			text: "jti,revoked\na,NULL\nb,\\0\nc,FALSCH\nd,2026-01-01 10:00:00\ne,\x01\n",
			want: "2 !may be valid / 3 !not revoked / 4 !true, false / 5 jti d / 6 jti e",
		},
		"two tokens":       {text: "access_token,refresh_token\nx,y\n", want: "0 !--id-column"},
		"two expiries":     {text: "jti,exp,expires_at\na,,\n", want: "0 !--expires-column"},
		"tokens or users":  {text: "jti,user_id\na,7\n", want: "0 !--id-column", opts: subs},
		"users":            {text: "id,user_id,issued_before\n1,7,1798711200\n", want: "2 sub 7 END", opts: subs},
		"users who stay":   {text: "Note,user_id,issued_before\nx,7,\n", want: "2 !issued_before is empty"},
		"a last separator": {text: "user_id;\n7;\n", want: "2 sub 7"},
		"Markdown fence":   {text: "```csv\nsub,Note\n7,x\n```\n", want: "3 sub 7"},
		"OAuth scopes":     {text: "jti,scope\na,read\n", want: "2 jti a"},
		"scopes": {
			text: "scope,id,iss\nSID,s,\n,7,x\nuser,7,\n", want: "2 sid s i / 3 sub 7 x / 4 !scope must be",
			opts: Options{Scope: "sub", Issuer: "i"},
		},
		"chosen": {
			text: "Nr;Kennung;Ende\n1;a;1798711200\n", want: "2 jti a END",
			opts: Options{IDColumn: "kennung", ExpiresColumn: "Ende"},
		},
		"misspelt": {text: "jti,exp\n", want: "0 !jti, exp", opts: Options{ExpiresColumn: "end"}},
	})
}

func TestLists(t *testing.T) {
	check(t, map[string]file{
		"identifiers": {text: "a\n\n b \nid\n", want: "1 jti a / 3 jti b / 4 jti id"},
		"tokens": {
			text: jwt + "\n\"Bearer " + jwt + "\"\n" + jwt[:30],
			want: "1 JWT / 2 JWT / 3 !part of a token",
		},
		"tokens as subjects": {text: jwt, want: "1 !whole token", opts: subs},
		"users or numbers":   {text: "7\nada@x.test\n", want: "1 !--scope / 2 !--scope"},
		"subjects": {
			text: "auth0|7\nauth0|8\n7\ntenant:7\nA B\n\"cn=a,o=b\"\n", opts: subs,
			want: "1 sub auth0|7 / 2 sub auth0|8 / 3 sub 7 / 4 sub tenant:7 / 5 sub A B / 6 sub cn=a,o=b",
		},
		"a title": {text: "Revoked, 2026\na\nb,c\n", want: "1 !separator / 2 jti a / 3 !separator"},
		"redis --scan": {
			text: "blacklist:a\nblacklist:" + jwt + "\ncache:x\n",
			want: "1 jti a / 2 JWT / 3 !another prefix", opts: redis,
		},
		"redis KEYS": {
			text: "127.0.0.1:6379> KEYS *\n 9) \"blacklist:a\"\n10) \"blacklist:\\xc3\\xa9\"\n",
			want: "2 jti a / 3 jti é", opts: redis,
		},
		"redis SCAN":    {text: "1) \"0\"\n2) 1) \"a\"\n   2) \"b\"\n", want: "2 jti a / 3 jti b"},
		"a page":        {text: "1) \"17\"\n2) 1) \"a\"\n", want: "0 !--scan"},
		"redis, no key": {text: "(empty array)\n"},
		"prefix is left": {
			text: "blacklist:a\napp:jwt:revoked:a\nbl_a\nx:" + jwt + "\nonrtac:a\nrevoked-1\n",
			want: `1 !"blacklist:" / 2 !"app:jwt:revoked:" / 3 !"bl_" / 4 !--strip-prefix / 5 jti onrtac:a / 6 jti revoked-1`,
		},
		"another prefix": {text: "blacklist_a\n", want: "1 !another prefix", opts: redis},
		"half a prefix":  {text: "blacklist:a\n", want: `1 !"blacklist:"`, opts: Options{StripPrefix: new("blacklist")}},
		"no prefix":      {text: "token:a\n", want: "1 jti token:a", opts: Options{StripPrefix: new("")}},
	})
}

func TestDamagedIdentifiersFail(t *testing.T) {
	for id, cause := range map[string]string{
		"1.23E+15": "rounded", `"1,23E+15"`: "rounded", "1e+21": "rounded", "1234567890123450000": "rounded",
		"7.0": "formatted", "1 234": "formatted",
		`"1,234"`: "formatted", "#NAME?": "spreadsheet", "####": "spreadsheet", "abc...": "cut short",
		`a\r`: "backslash", "a\u200bb": "U+200B", "a\x00": "U+0000", "Zo\xeb": "UTF-8", "a b": "blank",
		"ZXlK" + strings.Repeat("a", 99): "base64",
	} {
		check(t, map[string]file{id: {text: "jti,exp\n" + id + ",\n12e34,\n", want: "2 !" + cause + " / 3 jti 12e34"}})
	}
}

func TestDoubtfulIdentifiersGetAWarning(t *testing.T) {
	const uuid = "0b9f6c1e-58a1-4c57-9d3e-1f2a3b4c5d6e"
	for text, want := range map[string]string{
		uuid: "", strings.Repeat("0a", 16): "", jwt: "", "sub\ntenant:7": "", "": "",
		"revoked_" + uuid: "key prefix", uuid + "_1": "key prefix", "myapp:a": "key prefix",
		`{"scope":"jti","id":"blacklist:a"}`: "key prefix",
		strings.Repeat("0a", 32):             "hash", strings.Repeat("x", 43): "signature",
		"jti\n" + strings.ToUpper(uuid): "upper case",
	} {
		r, err := Open(strings.NewReader(text), Options{Insist: true, AllowEmpty: true})
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		if !strings.Contains(r.Warning, want) || want == "" && r.Warning != "" {
			t.Errorf("%q: got warning %q, want %q", text, r.Warning, want)
		}
	}
}

func TestJSON(t *testing.T) {
	const a = `{"scope":"jti","id":"a"`
	check(t, map[string]file{
		"NDJSON":       {text: "# list\n\n" + a + "}\n" + a + "\n{}\n", want: "1 !JSON / 3 jti a / 4 !JSON / 5"},
		"exact bytes":  {text: `{"scope":"sub","id":"blacklist: a\r"}`, want: "1 sub blacklist: a\r"},
		"withdrawal":   {text: `{"scope":"iss","iss":"x","withdraw":true}`, want: "1 iss x true"},
		"early cutoff": {text: a + `,"issued_before":1}`, want: "1 jti a 1"},
		"misspelt":     {text: a + `,"expire_at":1}`, want: "1 !expire_at is not a known field"},
		"twice":        {text: a + `,"id":"b"}`, want: "1 !twice"},
		"rounded":      {text: `{"scope":"jti","id":1.23E+15}`, want: "1 !rounded"},
		"token":        {text: `{"token":"Bearer ` + jwt + `"}`, want: "1 JWT", opts: Options{Scope: "jti", Issuer: "i"}},
		"times": {
			text: a + `,"expires_at":1798711200000}` + "\n" + a + `,"expires_at":"2026-12-31 10:00:00+00:00"}` + "\n" +
				a + `,"expires_at":null}` + "\n" + a + `,"expires_at":3600}`,
			want: "1 jti a END / 2 jti a END / 3 jti a / 4 !time to live",
		},
		"defaults": {
			text: `{"id":"b"}` + "\n" + a + `,"iss":"x"}`,
			want: "1 sub b i / 2 jti a x", opts: Options{Scope: "sub", Issuer: "i"},
		},
		"array": {
			text: "[" + a + "},\n\"b\", null, \"" + jwt + `"]`,
			want: "1 jti a / 2 jti b / 3 !not an object / 4 JWT",
		},
		"no items": {text: "[]\n"},
		"jq":       {text: "{\n \"jti\": \"a\"\n}\n{\n \"jti\": \"b\"\n}\n", want: "1 jti a / 2 jti b"},
		"rows": {
			text: `[{"id":1,"jti":"a","created_at":1,"exp":1798711200},{"id":2,"token":"` + jwt + `"},{"jti":{}}]`,
			want: "1 jti a END / 2 JWT / 3 !neither",
		},
		"mongoexport": {
			text: `{"_id":{"$oid":"65"},"jti":"a","expiresAt":{"$date":"2026-12-31T10:00:00.000Z"}}` + "\n" +
				`{"jti":"b","exp":{"$date": {"$numberLong": "1798711200000"}}}` + "\n" +
				`{"jti":"c","exp":{"$date":1798711200000}}` + "\n" + `{"jti":"d","exp":{"$date":1798711200000,"x":1}}`,
			want: "1 jti a END / 2 jti b END / 3 jti c END / 4 !not a time",
		},
		"cut off":   {text: `["a","b`, want: "1 jti a / 0 !item 2"},
		"huge item": {text: `["` + strings.Repeat("x", 1<<20+maxLine+9) + `"]`, want: "0 !1 MiB"},
	})
}

func TestTimes(t *testing.T) {
	berlin, err := ParseZone("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for want, texts := range map[string][]string{
		"2026-12-31T10:00:00Z": {
			"1798711200", "1798711200.0", "1798711200000", "1798711200000000", "1798711200000000000",
			"2026-12-31T10:00:00Z", "2026-12-31 12:00:00+02", "2026-12-31 04:30:00.000000 -05:30", "2026-12-31 11:00:00",
			"2026-12-31 10:00:00 UTC", "2026-12-31 10:00:00 +0000 UTC", "2026-12-31T11:00:00", "2026/12/31 11:00:00",
			"31.12.2026 10:59", "12/31/2026 11:00:00 AM", "31/12/2026 11:00:00", "Thu, 31 Dec 2026 10:00:00 GMT",
			"Thu Dec 31 2026 12:00:00 GMT+0200 (EET)", "31-DEC-2026 11:00:00",
		},
		"2026-12-31T10:00:00.25Z": {"1798711200.25", "1798711200250", "2026-12-31 10:00:00.25+00"},
		"2026-12-31T23:00:00Z":    {"2026-12-31"},
		"2026-10-25T01:30:00Z":    {"2026-10-25 02:30:00"}, // this hour occurs twice
		"0001-01-01T00:00:00Z":    {"", "NULL", `\N`, "-1", "0", "infinity", "9999-12-31 00:00:00", "0000-00-00 00:00:00"},
		"day or the month":        {"01/02/2027 10:00:00"},
		"time to live":            {"3600", "46387.41", "20261231100000"},
		"rounded":                 {"1.79871E+12"},
		"not an offset":           {"2026-12-31 10:00:00 CST", "2026-12-31 10:00:00 UTC +2"},
		"before 2001":             {"1970-01-01 00:00:00+00"},
		"is not a time":           {"soon", "2026-02-30", "2026-12-31 25:00:00", "00:00.0"},
	} {
		for _, text := range texts {
			got, err := expiry.parse(text, berlin)
			if err == nil && got.UTC().Format(time.RFC3339Nano) != want || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("%q: got %v, %v; want %s", text, got.UTC(), err, want)
			}
		}
	}
	if _, err := expiry.parse("2026-12-31 10:00:00", nil); err == nil || !strings.Contains(err.Error(), "--timezone") {
		t.Errorf("without a zone: %v", err)
	}
}
