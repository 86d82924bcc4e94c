package dcos

import (
	"encoding/binary"
	"maps"
	"slices"
)

// AppendHash is AppendTaskHash for the task of a framework, whose row changes with each
// update and each acknowledgement.
func (t *FrameworkTask) AppendHash(b []byte) []byte {
	for _, s := range [...]string{
		t.ID, t.Name, t.Discovery, string(t.Framework), string(t.Role), string(t.Node), string(t.Executor), string(t.App), string(t.Container), t.Accept, t.IP,
	} {
		b = AppendText(b, s)
	}
	b = appendBytes(appendBytes(appendBytes(b, t.Info), t.Sealed), t.Data)
	b = appendNumbers(b, int64(t.Kind), int64(t.Epoch), int64(t.Serial), int64(t.Group), int64(t.Reachable), int64(t.CreatedAt), int64(t.StartedAt),
		int64(t.Completed), int64(len(t.Resources)), int64(len(t.Updates)), int64(len(t.Reported)))
	for i := range t.Resources {
		b = t.Resources[i].appendHash(b)
	}
	b = t.Latest.appendHash(b)
	for i := range t.Updates {
		b = t.Updates[i].appendHash(b)
	}
	for i := range t.Reported {
		b = append(b, t.Reported[i][:]...)
	}
	if k := t.Kill; k != nil {
		b = AppendText(AppendText(appendNumbers(append(b, 1), int64(k.At)), string(k.Reason)), k.Message)
		if k.GraceMillis != nil {
			b = appendNumbers(append(b, 2), *k.GraceMillis)
		}
	}
	if e := t.Exit; e != nil {
		b = appendNumbers(append(b, 3, hashBit(e.OOM), hashBit(e.Unknown)), int64(e.Code), int64(e.Signal), int64(e.At))
	}
	return b
}

func (u *TaskUpdate) appendHash(b []byte) []byte {
	b = appendNumbers(append(b, u.ID[:]...), int64(u.State), int64(u.Source), int64(u.At), int64(u.Checks))
	return appendBytes(AppendText(AppendText(b, string(u.Reason)), u.Message), u.Status)
}

func (p *Portion) appendHash(b []byte) []byte {
	s := &p.Resources
	b = appendNumbers(b, int64(s.CPUs), int64(s.Mem), int64(s.Disk), s.GPUs, int64(len(s.Ports)), int64(len(p.Stack)))
	for _, r := range s.Ports {
		b = appendNumbers(b, int64(r.First), int64(r.Last))
	}
	for _, r := range p.Stack {
		b = appendNumbers(AppendText(AppendText(b, string(r.Role)), r.Principal), int64(len(r.Labels)))
		for _, key := range slices.Sorted(maps.Keys(r.Labels)) {
			b = AppendText(AppendText(b, key), r.Labels[key])
		}
	}
	if p.Revocable { // left out otherwise, so that older rows keep their hashes
		b = append(b, 255)
	}
	v := p.Volume
	if v == nil {
		return append(b, 0)
	}
	return AppendText(AppendText(AppendText(append(b, 1, hashBit(v.ReadOnly), hashBit(v.Shared)), v.Name), v.Principal), v.Path)
}

func appendNumbers(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func appendBytes(b, more []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(more))), more...)
}
