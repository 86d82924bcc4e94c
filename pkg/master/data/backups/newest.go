package backups

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// unlisted returns the series whose target may have a named backup that restored masters have
// missed, or nil.
func unlisted(v state.View, of dcos.AppID, name string, at dcos.Time) (*dcos.BackupSeries, dcos.Backup) {
	info, _ := v.Cluster()
	s := v.ActiveSeries(of)
	if s == nil || info.Restored == 0 || CheckName(name, at) != nil || Began(name).Add(stepTimeout) < info.RestoredTo {
		return nil, dcos.Backup{}
	}
	return s, dcos.Backup{Name: name}
}

// Notes says why the newest backup in the list of a series may not be the one to restore, and what else
// its target holds.
func Notes(s *dcos.BackupSeries) (notes []string) {
	if s.Behind != 0 {
		notes = append(notes, fmt.Sprintf("the masters were restored, so %s may have newer backups than they list: `dcos backup check %s` shows all", s.Of, s.Target.URL))
	}
	if s.Locked {
		notes = append(notes, fmt.Sprintf("%s, so backups of %s that have left the list still take room there", dcos.BackupsLocked, s.Of))
	}
	for _, b := range s.Backups {
		if !b.Spared {
			continue
		}
		why := "have an empty volume or much less data"
		if last := s.Backups[len(s.Backups)-1]; last.Changed && !b.Changed {
			why = "may be torn, since files changed meanwhile"
		}
		notes = append(notes, fmt.Sprintf("backup %s of %s stays, because the later ones %s", b.Name, s.Of, why))
	}
	return notes
}

// Name returns the name of a backup that begins at a time.
func Name(at dcos.Time) string { return at.Std().Format(nameLayout) }
