package azure

import (
	"context"
	"errors"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/resourcemanager/compute/armcompute/v9"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The longest list that is read.
const maxPages, maxItems = 200, 100_000

// calls are all that dcos asks of Azure. They are functions, since the linker would keep every
// method of a client that a field of a provider holds.
type calls struct {
	get      func(context.Context) (*armcompute.VirtualMachineScaleSet, error)
	statuses func(context.Context) ([]*armcompute.InstanceViewStatus, error) // of a uniform set
	update   func(ctx context.Context, change armcompute.VirtualMachineScaleSetUpdate, etag *string) error
	remove   func(ctx context.Context, members []*string) error
	uniform  func(context.Context) ([]*armcompute.VirtualMachineScaleSetVM, error)
	flexible func(ctx context.Context, set string) ([]*armcompute.VirtualMachine, error)
	skus     func(ctx context.Context, location string) ([]*armcompute.ResourceSKU, error)
	sizes    func(ctx context.Context, location string) ([]*armcompute.VirtualMachineSize, error)
	nics     func(ctx context.Context, path string) ([]*nic, error)
}

func bind(f *armcompute.ClientFactory, spec *dcos.AzureProvider) calls {
	group, name, sets := spec.ResourceGroup, spec.ScaleSet, f.NewVirtualMachineScaleSetsClient()
	return calls{
		get: func(ctx context.Context) (*armcompute.VirtualMachineScaleSet, error) {
			out, err := sets.Get(ctx, group, name, nil)
			return &out.VirtualMachineScaleSet, err
		},
		statuses: func(ctx context.Context) ([]*armcompute.InstanceViewStatus, error) {
			out, err := sets.GetInstanceView(ctx, group, name, nil)
			return out.Statuses, err
		},
		update: func(ctx context.Context, change armcompute.VirtualMachineScaleSetUpdate, etag *string) error {
			_, err := sets.BeginUpdate(ctx, group, name, change, &armcompute.VirtualMachineScaleSetsClientBeginUpdateOptions{IfMatch: etag})
			return err
		},
		remove: func(ctx context.Context, members []*string) error {
			_, err := sets.BeginDeleteInstances(ctx, group, name, armcompute.VirtualMachineScaleSetVMInstanceRequiredIDs{InstanceIDs: members}, nil)
			return err
		},
		uniform: func(ctx context.Context) ([]*armcompute.VirtualMachineScaleSetVM, error) {
			pages := f.NewVirtualMachineScaleSetVMsClient().NewListPager(group, name, &armcompute.VirtualMachineScaleSetVMsClientListOptions{Expand: new("instanceView")})
			return all(ctx, pages, func(p armcompute.VirtualMachineScaleSetVMsClientListResponse) []*armcompute.VirtualMachineScaleSetVM {
				return p.Value
			})
		},
		flexible: func(ctx context.Context, set string) ([]*armcompute.VirtualMachine, error) {
			pages := f.NewVirtualMachinesClient().NewListPager(group, &armcompute.VirtualMachinesClientListOptions{
				Filter: new("'virtualMachineScaleSet/id' eq '" + set + "'"), Expand: new(armcompute.ExpandTypeForListVMsInstanceView),
			})
			return all(ctx, pages, func(p armcompute.VirtualMachinesClientListResponse) []*armcompute.VirtualMachine { return p.Value })
		},
		skus: func(ctx context.Context, location string) ([]*armcompute.ResourceSKU, error) {
			pages := f.NewResourceSKUsClient().NewListPager(&armcompute.ResourceSKUsClientListOptions{Filter: new("location eq '" + location + "'")})
			return all(ctx, pages, func(p armcompute.ResourceSKUsClientListResponse) []*armcompute.ResourceSKU { return p.Value })
		},
		sizes: func(ctx context.Context, location string) ([]*armcompute.VirtualMachineSize, error) {
			pages := f.NewVirtualMachineSizesClient().NewListPager(location, nil)
			return all(ctx, pages, func(p armcompute.VirtualMachineSizesClientListResponse) []*armcompute.VirtualMachineSize {
				return p.Value
			})
		},
	}
}

// all returns the items of all pages, none of which is nil, or an error.
func all[Page, Item any](ctx context.Context, pages *runtime.Pager[Page], items func(Page) []*Item) ([]*Item, error) {
	var out []*Item
	for n := 0; pages.More(); n++ {
		if n == maxPages || len(out) > maxItems {
			return nil, errors.New("the list does not end")
		}
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		if items(page) == nil {
			return nil, errors.New("the answer is no list")
		}
		for _, item := range items(page) {
			if item != nil {
				out = append(out, item)
			}
		}
	}
	return out, nil
}

// of returns what p points to, or the zero value. Every field of the SDK may be nil.
func of[T any](p *T) T {
	if p == nil {
		var zero T
		return zero
	}
	return *p
}
