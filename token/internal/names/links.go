package names

// OneTimeAudience is the aud of one-time tokens. No API has it, so a JWT library that checks the
// audience does not take them for access tokens. SessionAudience says who may consume one.
const OneTimeAudience = "urn:rescind:one-time"

// DisplacedID names the latest cutoff at which a login has ended the other sessions of subject.
// Up to that cutoff, the subject's record does not apply to the subject's one-time tokens.
func DisplacedID(subject string) string { return Derived("displaced\x00" + subject) }

// LinksID names the one-time tokens of subject, by their time of issue. Its record preserves the cutoff of a logout
// after a login has moved the subject's record to a later cutoff.
func LinksID(subject string) string { return Derived("links\x00" + subject) }
