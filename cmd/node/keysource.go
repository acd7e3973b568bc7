package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/cmd/node/internal/client"
	"rescind/internal/wiring/config"
)

// keySource holds the flags that say where the cluster's key and name are.
type keySource struct {
	flags     *pflag.FlagSet
	dir, name *string
	database  client.KeyDatabase
}

func addKeySource(cmd *cobra.Command) keySource {
	flags := client.Flags(cmd)
	return keySource{flags: flags, dir: keysDir(cmd), name: keysClusterName(cmd), database: client.AddKeyDatabase(flags)}
}

// find returns the cluster's key and name. With isInDir, the key comes from the directory, and a database only
// confirms it. Otherwise the variables and the database come first.
func (s keySource) find(ctx context.Context, e client.Env, isInDir bool) (key []byte, name string, err error) {
	cfg, err := config.Loader{Environ: keyVariables(isInDir)}.Load()
	if err != nil {
		return nil, "", client.Usage("%w", err)
	}
	if s.flags.Changed("cluster-name") {
		cfg.Cluster.Name = *s.name
	}

	key, err = cfg.ClusterKey()
	if isInDir {
		key, err = clusterKeyIn(*s.dir)
	}
	if err != nil {
		return nil, "", err
	}

	switch {
	case s.database.IsGiven(), key == nil && cfg.InDatabase():
		key, err = s.database.ClusterKey(ctx, e, cfg, key)
	case key == nil:
		if key, err = clusterKeyIn(*s.dir); err != nil {
			err = fmt.Errorf("%w; if the members keep their list in a database, pass its URL with --database", err)
		}
	}
	if err != nil {
		return nil, "", err
	}
	return key, cfg.Cluster.Name, nil
}

// keyVariables returns the variables that find needs. It leaves out the others, which may be valid only in a program
// with package guard/auto.
func keyVariables(isInDir bool) []string {
	needed := []string{"RESCIND_CLUSTER_NAME"}
	switch {
	case isInDir:
	case os.Getenv("RESCIND_CONFIG") != "": // The file may depend on any variable.
		return os.Environ()
	default:
		needed = append(needed, config.KeyVariable, "RESCIND_CLUSTER_KEY_FILE")
		needed = append(needed, "RESCIND_STORE_URL", "RESCIND_STORE_URL_FILE")
	}
	return slices.DeleteFunc(os.Environ(), func(pair string) bool {
		name, value, _ := strings.Cut(pair, "=")
		return value == "" || !slices.Contains(needed, name)
	})
}

// clusterKeyIn reads the cluster key in a directory that 'keys generate' has filled.
func clusterKeyIn(dir string) ([]byte, error) {
	cfg := config.Config{}
	cfg.Cluster.KeyFile = filepath.Join(dir, "cluster.key")
	return cfg.ClusterKey()
}
