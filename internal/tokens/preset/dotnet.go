package preset

// dotnetNameIdentifier is the value of ClaimTypes.NameIdentifier in .NET.
const dotnetNameIdentifier = "http://schemas.xmlsoap.org/ws/2005/05/identity/claims/nameidentifier"

// XMLAlgorithm returns the JOSE name of an algorithm that has its XML Signature name (RFC 6931), or "". ASP.NET Core
// writes such a name into alg if an application picks SecurityAlgorithms.HmacSha256Signature or the like.
func XMLAlgorithm(name string) string { return xmlAlgorithms[name] }

var xmlAlgorithms = map[string]string{
	"http://www.w3.org/2001/04/xmldsig-more#hmac-sha256":     "HS256",
	"http://www.w3.org/2001/04/xmldsig-more#hmac-sha384":     "HS384",
	"http://www.w3.org/2001/04/xmldsig-more#hmac-sha512":     "HS512",
	"http://www.w3.org/2001/04/xmldsig-more#rsa-sha256":      "RS256",
	"http://www.w3.org/2001/04/xmldsig-more#rsa-sha384":      "RS384",
	"http://www.w3.org/2001/04/xmldsig-more#rsa-sha512":      "RS512",
	"http://www.w3.org/2001/04/xmldsig-more#ecdsa-sha256":    "ES256",
	"http://www.w3.org/2001/04/xmldsig-more#ecdsa-sha384":    "ES384",
	"http://www.w3.org/2001/04/xmldsig-more#ecdsa-sha512":    "ES512",
	"http://www.w3.org/2007/05/xmldsig-more#sha256-rsa-MGF1": "PS256",
	"http://www.w3.org/2007/05/xmldsig-more#sha384-rsa-MGF1": "PS384",
	"http://www.w3.org/2007/05/xmldsig-more#sha512-rsa-MGF1": "PS512",
}
