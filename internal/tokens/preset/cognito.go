package preset

import "regexp"

var cognitoIssuer = regexp.MustCompile(`^https://(issuer-)?(cognito-idp\.[\w-]+\.amazonaws\.com/[\w-]+)$`)

// OtherCognitoURL returns the other issuer URL of the same Amazon Cognito user pool, or "" if issuer is not the URL of
// a pool. The pool's issuer type decides whether its tokens have the host cognito-idp or issuer-cognito-idp.
func OtherCognitoURL(issuer string) string {
	switch parts := cognitoIssuer.FindStringSubmatch(issuer); {
	case parts == nil:
		return ""
	case parts[1] == "":
		return "https://issuer-" + parts[2]
	default:
		return "https://" + parts[2]
	}
}
