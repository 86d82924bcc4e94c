package framework

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/frameworks/offer"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
	"github.com/dcos-go/dcos/pkg/mesos/schedulerpb"
)

// describe checks what a user says in SUBSCRIBE or UPDATE_FRAMEWORK. It returns the framework's
// row, without Owner and Session, and the offers that it wants.
func describe(who auth.Principal, info *mesospb.FrameworkInfo, suppressed []string, constraints *schedulerpb.OfferConstraints) (dcos.Framework, offer.Framework, error) {
	row, err := convert.Framework(info)
	if err != nil {
		return row, offer.Framework{}, err
	}
	wants := offer.Framework{ID: row.ID, Roles: row.Roles, Capabilities: row.Capabilities, Constraints: map[dcos.RoleID]*offer.Constraints{}}
	for _, role := range slices.Compact(slices.Sorted(slices.Values(roleIDs(suppressed)))) {
		if !slices.Contains(row.Roles, role) {
			return row, wants, invalid("suppressed_roles has %.80q, which is not a role of the framework", role)
		}
		wants.Suppressed = append(wants.Suppressed, role)
	}
	for _, role := range row.Roles { // constraints of other roles have no effect, as in Mesos
		if err := auth.AllowFrameworkRole(who, role); err != nil {
			return row, wants, err
		}
		if of, ok := constraints.GetRoleConstraints()[string(role)]; ok {
			if wants.Constraints[role], err = compile(of); err != nil {
				return row, wants, fmt.Errorf("role %s: %w", role, err)
			}
		}
	}
	wants.Minimum, err = convert.Minimum(info)
	return row, wants, err
}

func compile(of *schedulerpb.OfferConstraints_RoleConstraints) (*offer.Constraints, error) {
	groups := make([][]offer.Constraint, len(of.GetGroups()))
	for i, group := range of.GetGroups() {
		for _, a := range group.GetAttributeConstraints() {
			one, err := constraintOf(a)
			if err != nil {
				return nil, err
			}
			groups[i] = append(groups[i], one)
		}
	}
	return offer.Compile(groups)
}

func constraintOf(a *schedulerpb.AttributeConstraint) (out offer.Constraint, err error) {
	if a.GetSelector().GetSelector() == nil {
		return out, invalid("an offer constraint needs attribute_name or pseudoattribute_type")
	}
	_, out.Pseudo = a.Selector.Selector.(*schedulerpb.AttributeConstraint_Selector_PseudoattributeType_)
	switch a.Selector.GetPseudoattributeType() {
	case schedulerpb.AttributeConstraint_Selector_HOSTNAME:
		out.Field = "@hostname"
	case schedulerpb.AttributeConstraint_Selector_REGION:
		out.Field = "@region"
	case schedulerpb.AttributeConstraint_Selector_ZONE:
		out.Field = "@zone"
	default:
		out.Field = a.Selector.GetAttributeName()
	}
	switch p := a.GetPredicate(); {
	case p.GetExists() != nil:
		out.Test = offer.Exists
	case p.GetNotExists() != nil:
		out.Test = offer.NotExists
	case p.GetTextEquals() != nil:
		out.Test, out.Value = offer.Equals, p.GetTextEquals().GetValue()
	case p.GetTextNotEquals() != nil:
		out.Test, out.Value = offer.NotEquals, p.GetTextNotEquals().GetValue()
	case p.GetTextMatches() != nil:
		out.Test, out.Value = offer.Matches, p.GetTextMatches().GetRegex()
	case p.GetTextNotMatches() != nil:
		out.Test, out.Value = offer.NotMatches, p.GetTextNotMatches().GetRegex()
	default:
		err = invalid("the offer constraint on %.64q has no predicate", out.Field)
	}
	return out, err
}
