package journal

import "golang.org/x/sys/unix"

// roomAhead is the least that a file of WithRoomAhead can grow by on a full disk, in bytes.
const roomAhead = 2 << 20

// WithRoomAhead returns the directory with files that claim disk space before they need it, so that
// appends go on for a while when somebody else has filled the disk. Their lengths do not show it.
func (d *Directory) WithRoomAhead() FS { return roomyDir{d} }

type roomyDir struct{ *Directory }

// Create implements FS.
func (d roomyDir) Create(name string) (File, error) { return roomy(d.Directory.Create(name)) }

// Open implements FS.
func (d roomyDir) Open(name string) (File, error) { return roomy(d.Directory.Open(name)) }

func roomy(f File, err error) (File, error) {
	if file, ok := f.(*realFile); ok {
		return &roomyFile{realFile: file}, nil
	}
	return f, err
}

type roomyFile struct {
	*realFile
	claimed int64
}

// WriteAt implements File. Without space or support for a claim, it is an ordinary write.
func (f *roomyFile) WriteAt(p []byte, at int64) (int, error) {
	if end := at + int64(len(p)); end+roomAhead > f.claimed {
		if unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_KEEP_SIZE, at, end-at+2*roomAhead) == nil {
			f.claimed = end + 2*roomAhead
		}
	}
	return f.realFile.WriteAt(p, at)
}
