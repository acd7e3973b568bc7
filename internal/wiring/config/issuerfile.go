package config

import (
	"go.yaml.in/yaml/v4"

	"rescind/internal/wiring/settingtext"
)

// issuersIn returns the list in root, the document of a file of issuers. People paste that list as it stands in a
// settings file, so it may be below "issuers:" or below "tokens:" and "issuers:". One entry may also stand alone.
func issuersIn(root *yaml.Node, file string) (*yaml.Node, *Problem) {
	if root == nil || root.Kind != yaml.MappingNode {
		return root, nil
	}
	if fieldOf(root, "issuer") != root {
		return &yaml.Node{Kind: yaml.SequenceNode, Line: root.Line, Content: []*yaml.Node{root}}, nil
	}
	for _, key := range []string{"tokens", "issuers"} {
		below := fieldOf(root, key)
		if root.Kind != yaml.MappingNode || below == root {
			continue
		}
		for k := 0; k < len(root.Content); k += 2 {
			if name := root.Content[k]; root.Content[k+1] != below { // It would silently have no effect.
				return nil, &Problem{
					Key:    settingtext.RepeatableName(name.Value),
					Source: at(file, name.Line),
					Want: "remove it: a file for tokens.issuers holds only issuers; give a whole settings file to " +
						"'rescind serve --config'",
				}
			}
		}
		root = below
	}
	return root, nil
}
