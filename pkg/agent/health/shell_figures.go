package health

import (
	"context"
	"errors"
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Figures reads the figures of a container, by name. Those that it does not tell are left out.
func (p *Prober) Figures(ctx context.Context, q dcos.FigureQuery) (map[string]float64, error) {
	text, err := p.figureText(ctx, q)
	switch {
	case ctx.Err() != nil:
		return nil, errors.New("it did not answer in time")
	case err != nil:
		return nil, errors.New(plain(err))
	}
	return figuresIn(string(text), q.Figures), nil
}

func (p *Prober) figureText(ctx context.Context, q dcos.FigureQuery) ([]byte, error) {
	if len(q.Argv) == 0 {
		c := dcos.Check{Probe: dcos.ProbeHTTP, Port: q.Port, Path: q.Path}
		if q.TLS {
			c.Probe = dcos.ProbeHTTPS
		}
		return p.page(ctx, q.Task, &c)
	}
	if p.Commands == nil {
		return nil, errors.New("this node cannot run commands in tasks")
	}
	code, text, err := p.Commands.Run(ctx, q.Task, q.Argv, maxPage+1)
	switch {
	case err != nil:
		return nil, err
	case code != 0:
		return nil, fmt.Errorf("exit code %d: %s", code, lastLine(text))
	case len(text) > maxPage:
		return nil, fmt.Errorf("the output has more than %d MiB", maxPage>>20)
	}
	return text, nil
}
