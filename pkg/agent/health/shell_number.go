package health

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// maxPage bounds the answer that holds a task's number.
const maxPage = 4 << 20

// Number reads a number that a task serves where a check by HTTP would probe, and returns it
// in thousandths. sample is a dcos.Sample, or "" for a plain number. It follows no redirect.
func (p *Prober) Number(ctx context.Context, id dcos.TaskID, c dcos.Check, sample string) (milli int64, err error) {
	if c.Port == 0 {
		return 0, errors.New("the task has no such port")
	}
	text, err := p.page(ctx, id, &c)
	switch {
	case err == nil:
		return numberIn(string(text), sample)
	case ctx.Err() != nil:
		return 0, fmt.Errorf("%s did not answer in time", &c)
	}
	return 0, fmt.Errorf("%s: %s", &c, plain(err))
}

func (p *Prober) page(ctx context.Context, id dcos.TaskID, c *dcos.Check) (text []byte, err error) {
	target, dial, err := p.target(id, c)
	if err != nil {
		return nil, err
	}
	req, err := newRequest(ctx, target, c)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "text/plain")
	code, err := askStatus(ctx, req, target, dial, func(res *http.Response) (err error) {
		if text, err = readMost(res.Body, maxPage+1); len(text) > maxPage {
			err = fmt.Errorf("the answer has more than %d MiB", maxPage>>20)
		}
		return err
	})
	switch {
	case code == 0:
		return nil, err
	case code != http.StatusOK:
		return nil, fmt.Errorf("status %d", code)
	}
	return text, err
}
