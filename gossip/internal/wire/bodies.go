package wire

import (
	"encoding/binary"
	"slices"

	"rescind"
)

func (m *Batch) kind() byte {
	if len(m.Confirmers) > 0 {
		return kindSampledBatch
	}
	return kindBatch
}

func (m *Batch) appendMACInput(b []byte) []byte {
	b = binary.AppendUvarint(binary.AppendUvarint(m.appendConfirmers(b), m.First), m.Head)
	return appendRecords(b, m.Records)
}

func (m *Batch) append(b []byte) []byte {
	b = binary.AppendUvarint(m.appendMACInput(b), uint64(len(m.MACs)))
	for _, mac := range m.MACs {
		b = binary.BigEndian.AppendUint64(b, mac)
	}
	return b
}

func (m *Batch) read(r *reader) {
	m.First = r.Uvarint()
	m.Head = r.Uvarint()
	m.Records = r.records()
	macs := r.Count(MaxBatchMACs, BatchMACSize)
	m.MACs = slices.Grow(m.MACs, macs)
	for range macs {
		m.MACs = append(m.MACs, r.Uint64())
	}
}

func (*Heartbeat) kind() byte { return kindHeartbeat }

func (m *Heartbeat) append(b []byte) []byte {
	b = binary.AppendUvarint(b, m.N)
	b = appendName(b, m.Name)
	b = appendBool(binary.AppendUvarint(b, m.Head), m.Synced)
	b = binary.AppendUvarint(appendPosition(b, m.Previous), uint64(m.Clock))
	b = binary.BigEndian.AppendUint64(b, uint64(m.After))
	b = binary.BigEndian.AppendUint64(b, uint64(m.UpTo))
	b = appendVector(appendBool(b, m.Living), m.Vector)
	b = binary.AppendUvarint(b, uint64(len(m.Answers)))
	for _, a := range m.Answers {
		b = appendPosition(binary.BigEndian.AppendUint64(b, uint64(a.Origin)), Position{Epoch: a.Epoch, Seq: a.N})
	}
	return binary.BigEndian.AppendUint64(appendMemberConfig(b, m.MemberConfig), uint64(m.Founder))
}

func (m *Heartbeat) read(r *reader) {
	m.N = r.Uvarint()
	m.Name = r.name()
	m.Head = r.Uvarint()
	m.Synced = r.Bool()
	m.Previous = r.position()
	m.Clock = rescind.Millis(r.Uvarint())
	r.FailIf(m.Clock < 0 || m.Clock > MaxClock)
	m.After = r.origin()
	m.UpTo = r.origin()
	m.Living = r.Bool()
	m.Vector = r.vector()
	for range r.Count(MaxAnswers, 10) {
		a, at := r.origin(), r.position()
		m.Answers = append(m.Answers, Answer{a, at.Epoch, at.Seq})
	}
	m.MemberConfig = r.memberConfig()
	m.Founder = r.origin()
}

func appendName(b []byte, name string) []byte {
	name = name[:min(len(name), maxName)]
	return append(append(b, byte(len(name))), name...)
}

func (r *reader) name() string { return string(r.Take(int(r.Byte()))) }

func (m *Ack) kind() byte {
	if m.fleet != nil {
		return kindFleetAck
	}
	return kindAck
}

func (m *Ack) appendMACInput(b []byte) []byte {
	return appendMemberConfig(appendPosition(m.fleet.append(b), m.At), m.MemberConfig)
}

func (m *Ack) tag() *[MACSize]byte { return &m.Tag }

func (m *Ack) append(b []byte) []byte { return append(m.appendMACInput(b), m.Tag[:]...) }

func (m *Ack) read(r *reader) {
	m.fleet.read(r)
	m.At = r.position()
	m.MemberConfig = r.memberConfig()
	copy(m.Tag[:], r.Take(len(m.Tag)))
}

func (*RangeRequest) kind() byte { return kindRangeRequest }

func (m *RangeRequest) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(m.Origin))
	b = binary.AppendUvarint(b, m.Epoch)
	return binary.AppendUvarint(binary.AppendUvarint(b, m.From), m.To)
}

func (m *RangeRequest) read(r *reader) {
	m.Origin = r.origin()
	m.Epoch = r.Uvarint()
	m.From = r.Uvarint()
	m.To = r.Uvarint()
}

func (*RangeReply) kind() byte { return kindRangeReply }

func (m *RangeReply) tag() *[MACSize]byte { return &m.Tag }

func (m *RangeReply) append(b []byte) []byte { return append(m.appendMACInput(b), m.Tag[:]...) }

func (m *RangeReply) appendMACInput(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(m.Origin))
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.Epoch), m.From)
	return appendRecords(appendBool(b, m.Gone), m.Records)
}

func (m *RangeReply) read(r *reader) {
	m.Origin = r.origin()
	m.Epoch = r.Uvarint()
	m.From = r.Uvarint()
	m.Gone = r.Bool()
	m.Records = r.records()
	copy(m.Tag[:], r.Take(len(m.Tag)))
}

func (*StateRequest) kind() byte { return kindStateRequest }

func (m *StateRequest) append(b []byte) []byte {
	return binary.AppendUvarint(m.Cursor.Append(b), m.Most)
}

func (m *StateRequest) read(r *reader) { m.Cursor, m.Most = r.Digest(), r.Uvarint() }

func (*StateReply) kind() byte { return kindStateReply }

func (m *StateReply) tag() *[MACSize]byte { return &m.Tag }

func (m *StateReply) append(b []byte) []byte { return append(m.appendMACInput(b), m.Tag[:]...) }

func (m *StateReply) appendMACInput(b []byte) []byte {
	b = appendBool(m.Next.Append(m.Cursor.Append(b)), m.Done)
	return appendRecords(appendVector(b, m.Vector), m.Records)
}

func (m *StateReply) read(r *reader) {
	m.Cursor = r.Digest()
	m.Next = r.Digest()
	m.Done = r.Bool()
	m.Vector = r.vector()
	m.Records = r.records()
	copy(m.Tag[:], r.Take(len(m.Tag)))
}

func (*Leave) kind() byte { return kindLeave }

func (m *Leave) append(b []byte) []byte { return binary.AppendUvarint(b, m.Head) }

func (m *Leave) read(r *reader) { m.Head = r.Uvarint() }

func (*Full) kind() byte { return kindFull }

func (m *Full) append(b []byte) []byte { return binary.AppendUvarint(b, m.Limit) }

func (m *Full) read(r *reader) { m.Limit = r.Uvarint() }
