package model

import (
	"strings"

	"github.com/lotuscloud/hcp/cli/tui/data"
)

// kindKeys returns the keys of the view of a registered kind. They match those of the VM list.
func kindKeys(k *data.Kind) (keys []Binding) {
	if k == nil {
		return nil
	}
	var choices []choice
	var actions, summaries []string
	for _, v := range k.Verbs {
		if data.NeedsArgs(v) {
			continue // The dashboard has no form for arguments.
		}
		if action := k.Action(v.Name); v.Name != "create" && v.Name != "update" && v.Name != "delete" {
			label := title(strings.ToUpper(strings.ReplaceAll(v.Name, "-", " ")))
			choices, actions = append(choices, choice{label + " %s", data.Verb(action), action, false}), append(actions, action)
			summaries = append(summaries, label+": "+v.Summary+".")
		}
	}
	if len(choices) > 0 {
		keys = append(keys, Binding{Keys: []string{"s"}, Short: "actions", Help: "run an action on the " + k.Noun, Needs: actions,
			Do: func(s *State) []Effect {
				return s.offer("Actions for %s", "Do nothing", strings.Join(summaries, " "), choices...)
			}})
	}
	action, consequence := k.Action("delete"), "The "+k.Noun+" is permanently deleted."
	if k.HasJobs() {
		consequence = "The " + k.Noun + " and any resources that it owns are permanently deleted."
		keys = append(keys, Binding{Keys: []string{"t"}, Help: "show the steps of the row's last job",
			Do: func(s *State) []Effect { return s.belongs("job", "job") }})
	}
	return append(keys,
		Binding{Keys: []string{"ctrl+d"}, Short: "delete", Help: "delete " + k.Indefinite() + " (asks for confirmation)", Needs: []string{action},
			Do: func(s *State) []Effect {
				return s.offer("Delete %s?", "Keep it", consequence, choice{"Delete %s", data.Verb(action), action, true})
			}},
		Binding{Keys: []string{"l"}, Help: "show the " + k.Noun + "'s events", Do: func(s *State) []Effect { return s.belongs("events", "vm") }})
}
