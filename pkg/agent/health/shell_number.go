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
	text, err := p.Text(ctx, id, c)
	if err != nil {
		return 0, err
	}
	return numberIn(text, sample)
}

// Text returns the answer from which Number would read.
func (p *Prober) Text(ctx context.Context, id dcos.TaskID, c dcos.Check) (string, error) {
	if c.Port == 0 {
		return "", errors.New("the task has no such port")
	}
	text, err := p.page(ctx, id, &c)
	switch {
	case err == nil:
		return string(text), nil
	case ctx.Err() != nil:
		return "", fmt.Errorf("%s did not answer in time", &c)
	}
	return "", fmt.Errorf("%s: %s", &c, plain(err))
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
