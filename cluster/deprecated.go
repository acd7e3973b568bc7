package cluster

// MemberSilent is a member that has not been reached for a while.
//
// Deprecated: Use [MemberUnreachable].
const MemberSilent = MemberUnreachable

// MemberForgotten is a member that is not listed any more.
//
// Deprecated: Use [MemberRemoved].
const MemberForgotten = MemberRemoved
