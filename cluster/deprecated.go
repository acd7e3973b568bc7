package cluster

// MemberSilent is a member that has not been reached for a while.
//
// Deprecated: Use [MemberUnreachable].
const MemberSilent = MemberUnreachable

// MemberForgotten is a member that has been removed from the member list.
//
// Deprecated: Use [MemberRemoved].
const MemberForgotten = MemberRemoved
