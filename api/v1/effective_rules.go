package v1

// EffectiveRules is what a VM's security groups allow. Replies are always allowed, and all other traffic is dropped.
type EffectiveRules struct {
	NICs []NICRules `json:"nics" nullable:"false" doc:"The VM's NICs in their order. It is empty if the VM uses the cluster's default network"`
}

// NICRules is what may pass one NIC.
type NICRules struct {
	Network  string          `json:"network" doc:"Name of the NIC's subnet or network"`
	MAC      string          `json:"mac"`
	Filtered bool            `json:"filtered" doc:"Whether the NIC drops the traffic that no rule allows"`
	Note     string          `json:"note,omitempty" doc:"Why the NIC is not filtered, or why it may allow more than its rules"`
	Rules    []EffectiveRule `json:"rules" nullable:"false"`
}

// EffectiveRule is a rule of a security group, or else the implicit permission for all outbound connections.
type EffectiveRule struct {
	Rule            *StoredRule `json:"rule,omitempty" doc:"The stored rule. Omitted for the implicit permission for all outbound connections"`
	GroupName       string      `json:"security_group_name,omitempty" doc:"Omitted for the outbound permission of a NIC without security groups"`
	RemoteGroupName string      `json:"remote_group_name,omitempty" doc:"Name of the rule's remote group"`
	State           RuleState   `json:"state" enum:"applied,pending,removing,withheld,unconfirmed"`
	Reason          string      `json:"reason,omitempty" doc:"Why the state is not applied"`
}

// StoredRule has the fields of a security group rule. The API schema needs a name of its own for it.
type StoredRule SecurityGroupRule

// RuleState says whether an EffectiveRule is in force.
type RuleState string

// The states of a rule.
const (
	RuleApplied     RuleState = "applied"
	RulePending     RuleState = "pending"     // Its latest change may not be in force.
	RuleRemoving    RuleState = "removing"    // It may still be in force.
	RuleWithheld    RuleState = "withheld"    // It is not in force, because HCP's database was restored.
	RuleUnconfirmed RuleState = "unconfirmed" // The network provider or the VM's host does not confirm it.
)
