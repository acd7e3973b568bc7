package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"rescind/cluster"
	"rescind/cmd/node/config"
	"rescind/cmd/node/tracing"
	"rescind/httpapi"
	"rescind/httpapi/forwardauth"
	"rescind/httpapi/provider"
	"rescind/httpapi/statuslist"
	"rescind/internal/admission"
	"rescind/internal/replica"
	"rescind/token"
	"rescind/token/signing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/gossip/transport/embedded"
)

func serveCommand() *cobra.Command {
	return withSettings(
		&cobra.Command{Use: "serve [--config node.yaml] [--section.key VALUE ...]", Short: "Run one node"},
		runServe,
	)
}

// withSettings has a command take every setting as a flag, beside the switches that it
// has already. Settings are parsed by package config, which lists all that is wrong with
// them at once.
func withSettings(cmd *cobra.Command, run func(context.Context, env) error) *cobra.Command {
	cmd.DisableFlagParsing = true
	switches := cmd.Flags().HasFlags()
	cmd.SetHelpFunc(func(c *cobra.Command, _ []string) {
		_ = config.WriteUsage(c.OutOrStdout(), c.CommandPath())
		if switches {
			fmt.Fprintf(c.OutOrStdout(), "\nFlags of this command only:\n%s", c.LocalFlags().FlagUsages())
		}
	})
	cmd.ValidArgsFunction = func(c *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		flags := []string{cobra.CompletionWithDesc("--config", "settings file, YAML")}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) { flags = append(flags, cobra.CompletionWithDesc("--"+f.Name, f.Usage)) })
		for _, s := range config.Settings() {
			flags = append(flags, cobra.CompletionWithDesc("--"+s.Key, s.Doc))
		}
		return slices.DeleteFunc(
			flags,
			func(f string) bool { return !strings.HasPrefix(f, begun) },
		), cobra.ShellCompDirectiveDefault
	}
	cmd.RunE = func(c *cobra.Command, args []string) error {
		err := action(run)(c, slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return setSwitch(c, arg) }))
		if errors.Is(err, flag.ErrHelp) {
			return c.Help()
		}
		return err
	}
	return cmd
}

// setSwitch reports whether arg is one of c's own switches, which it then sets.
func setSwitch(c *cobra.Command, arg string) bool {
	name, long := strings.CutPrefix(arg, "--")
	return long && name != "help" && c.Flags().Lookup(name) != nil && c.Flags().Set(name, "true") == nil
}

// runServe runs one node until ctx ends.
func runServe(ctx context.Context, e env) error {
	hangup := make(chan os.Signal, 1)
	signal.Notify(hangup, syscall.SIGHUP) // first of all: later, one would end the process while it starts
	defer signal.Stop(hangup)
	cfg, err := loadConfig(e)
	if err != nil {
		return err
	}
	level := new(slog.LevelVar)
	level.Set(cfg.Log.Level)
	log := newLogger(e.stderr, cfg.Log.Format, level)
	room, err := memoryOf(cfg)
	if err != nil {
		return err
	}
	room.log(cfg, log)
	logInputs(cfg, log)
	rooms := newRooms(cfg, room, log)
	listeners, err := listen(cfg, rooms)
	if err != nil {
		return err
	}
	replica.TuneForStart()
	defer replica.TuneForServing() // tests go on in this process, also after a node that never got ready
	f, err := newServing(cfg, func() (*config.Config, error) { return loadConfig(e) }, listeners, log, level)
	if err != nil {
		return errors.Join(err, listeners.close())
	}
	log.Info("serving", "http", listeners.http.Addr().String(), "gossip", f.node.GossipAddr(), "version", buildVersion())
	return f.run(ctx, func() time.Duration { return f.reloader.config().Shutdown.Delay }, hangup)
}

func loadConfig(e env) (*config.Config, error) {
	cfg, err := config.Loader{Args: e.args, Environ: os.Environ(), CgroupMemory: admission.CgroupMemory}.Load()
	var problems *config.Error
	if errors.As(err, &problems) {
		return nil, &exitError{exitUsage, err}
	}
	return cfg, err
}

func newLogger(w io.Writer, format string, level slog.Leveler) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}

// newServing starts the node of cfg and its servers. load reads the settings again.
func newServing(
	cfg *config.Config, load func() (*config.Config, error), l listeners, log *slog.Logger, level *slog.LevelVar,
) (*service, error) {
	api, err := apiConfig(cfg)
	if err != nil {
		return nil, err
	}
	cert, err := loadCertificate(cfg.HTTP.CertFile, cfg.HTTP.KeyFile)
	if err != nil {
		return nil, err
	}
	room, err := memoryOf(cfg)
	if err != nil {
		return nil, err
	}
	room.keepTo()
	api.Rooms = l.rooms.stats
	valid := &expiries{log: log}
	valid.follow(cfg)
	api.Certificates = valid.list
	l.rooms.trust(cfg.HTTP.TrustedProxies)
	traces, err := tracing.Open(cfg.Tracing.OTLPEndpoint, cfg.Node.Name, buildVersion(), log)
	if err != nil {
		return nil, err
	}
	n, err := startNode(cfg, room, l, log)
	if err != nil {
		return nil, err
	}
	issues, err := newIssuing(cfg, n, log)
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	issues.serveBy(&api)
	v, err := newVerifier(cfg, n, issues, log)
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	told, err := startTransmitting(cfg, api, n, log)
	if err != nil {
		v.Close()
		return nil, errors.Join(err, n.Close())
	}
	if told != nil {
		api.Transmitter = told.Transmitter
	}
	var settings *reloader
	api.Settings = func() httpapi.SettingsStatus { return settings.status() }
	f, err := newService(n, serviceConfig{
		listener: l.http, admin: l.admin, grpc: l.grpc, rooms: l.rooms, expiries: valid, cert: cert, verifier: v,
		api: api, traces: traces, log: log,
	})
	var startPolls func()
	if err == nil {
		if startPolls, err = f.events.prepare(cfg, f.api, log); err != nil {
			for _, s := range f.servers { // gRPC has workers before it serves
				err = errors.Join(err, s.stop(context.Background()))
			}
		}
	}
	if err != nil {
		v.Close()
		return nil, errors.Join(err, n.Close(), told.close())
	}
	f.told, f.issues = told, issues
	f.hosts.follow(cfg)
	settings = newReloader(cfg, load, log, f.units(level))
	f.reloader = settings
	startPolls()
	return f, nil
}

// startNode starts the member or the follower that cfg describes.
func startNode(cfg *config.Config, room memory, l listeners, log *slog.Logger) (revocations, error) {
	if len(cfg.Follow.Parents) > 0 {
		return startFollowing(cfg, log)
	}
	key, err := cfg.ClusterKey()
	if err != nil {
		return nil, err
	}
	own := clusterConfig(cfg, room, key, log)
	if own.Gossip != nil {
		own.Gossip.MaxStreamBytes = l.rooms.gossipBytes()
	}
	if own.TransportKeys, err = cfg.TransportKeys(); err != nil {
		return nil, err
	}
	return cluster.Start(own)
}

// apiConfig is what cfg and the files that it names say of the HTTP interface.
func apiConfig(cfg *config.Config) (httpapi.Config, error) {
	admin, err := cfg.AdminToken()
	if err != nil {
		return httpapi.Config{}, err
	}
	admins, err := cfg.Admins()
	if err != nil {
		return httpapi.Config{}, err
	}
	clients, err := cfg.Clients()
	if err != nil {
		return httpapi.Config{}, err
	}
	certificates, err := adminCertificates(cfg)
	if err != nil {
		return httpapi.Config{}, err
	}
	c := httpapi.Config{
		Issuer: onlyIssuer(cfg), AdminToken: admin, Admins: admins, AdminCertificates: certificates, Clients: clients,
		MaxLifetime:    cfg.OwnMaxLifetime(),
		TrustedProxies: cfg.HTTP.TrustedProxies, ClientRate: float64(cfg.HTTP.ClientRate),
		AnonymousRate: anonymousRate(cfg), AdminRate: float64(cfg.Admin.Rate),
		AdminScope: cfg.Admin.Scope, Origins: cfg.HTTP.Origins, Name: cfg.OAuth.Issuer, Resource: cfg.OAuth.Resource,
		NoDeprecatedMetrics: !cfg.Metrics.Deprecated,
	}
	c.ForwardAuth = forwardauth.Settings{
		TokenSchemes: cfg.Checks.TokenSchemes,
		TokenCookie:  cfg.Checks.TokenCookie,
		TokenQuery:   cfg.Checks.TokenQuery,

		CertificateHeader: cfg.Checks.CertificateHeader,

		Claims: map[string]map[string]string{},
	}
	for _, i := range cfg.Tokens.Issuers {
		c.ForwardAuth.Claims[i.Issuer] = i.ForwardClaims
	}
	c.EmailIsSubject, c.Providers = cfg.Events.Email == "subject", providers(cfg.Tokens.Issuers)
	if cfg.OAuth.KeyFile != "" && cfg.OAuth.Issuer == "" {
		return c, errors.New("oauth.key-file needs oauth.issuer, which is the iss claim of signed responses")
	}
	if cfg.OAuth.KeyFile != "" {
		keys, err := signing.Load(cfg.OAuth.KeyFile)
		if err != nil {
			return c, fmt.Errorf("oauth.key-file: %w", err)
		}
		c.Signer, c.JWKS = keys, keys.JWKS
	}
	c.StatusTTL = cfg.OAuth.StatusListTTL
	for k, i := range cfg.Tokens.Issuers {
		if len(i.PublishStatus) > 0 && c.Signer == nil {
			return c, fmt.Errorf("tokens.issuers[%d].publish-status: set oauth.issuer and oauth.key-file too; they are "+
				"needed to sign the list", k)
		}
		for _, name := range i.PublishStatus {
			c.StatusLists = append(c.StatusLists, statuslist.List{Name: name, Size: cfg.OAuth.StatusListSize})
		}
	}
	return c, nil
}

func clusterConfig(cfg *config.Config, room memory, key []byte, log *slog.Logger) cluster.Config {
	c := cluster.Config{
		Cluster: cfg.Cluster.Name, Name: cfg.Node.Name, Key: key, DataDir: cfg.Data.Dir,
		JoinTimeout: cfg.Cluster.JoinTimeout, ForgetAfter: cfg.Cluster.ForgetAfter,
		Members: cfg.Cluster.Members, MaxMembers: cfg.Cluster.MaxMembers, Bootstrap: cfg.Cluster.Bootstrap,
		MaxLifetime: cfg.Tokens.MaxLifetime, Logger: log,
	}.With(policyOf(cfg, room))
	c.RevokeDoubleUsed = cfg.OneTime.OnDoubleUse == "end-session"
	if cfg.OneTime.Strict {
		c.OneTime = &cluster.OneTime{
			Buckets: cfg.OneTime.Buckets, Replicas: cfg.OneTime.Replicas, Domain: cfg.Store.Domain,
			DangerouslyAssumeSync: cfg.OneTime.DangerouslyAssumeSync,
		}
	}
	if cfg.Store.Kind == "jetstream" {
		c.SharedLog = &cluster.SharedLog{
			Stream: cfg.Store.Stream, Domain: cfg.Store.Domain, Replicas: cfg.Store.Replicas,
			MaxBytes: cfg.Store.MaxBytes, DangerouslyAssumeSync: cfg.Store.DangerouslyAssumeSync,
		}
	}
	if cfg.Gossip.Bind != "" {
		c.Gossip = &cluster.Gossip{
			Bind: cfg.Gossip.Bind, Advertise: cfg.Gossip.Advertise, Join: cfg.Gossip.Join, Regional: cfg.Gossip.Regional,
		}
	}
	if cfg.NATS.URL != "" || cfg.NATS.Embedded != "" {
		c.NATS = natsOf(cfg.NATS)
	}
	if f := cfg.Follow; f.Listen != "" {
		c.Followers = &cluster.Followers{Listen: f.Listen, Limits: limitsOf(f)}
	}
	return c
}

func newVerifier(cfg *config.Config, n revocations, own *issuing, log *slog.Logger) (*token.Verifier, error) {
	c := verifierConfig(cfg, n, log)
	var err error
	if c.Issuers, err = issuerConfigs(cfg); err != nil {
		return nil, err
	}
	for _, warning := range withoutAudience(cfg) {
		log.Warn(warning)
	}
	c.Issuers = own.trusted(c.Issuers)
	if len(c.Issuers) == 0 {
		log.Warn("tokens.issuers is empty: every token is refused")
	}
	v, err := token.NewVerifier(context.Background(), c)
	if err != nil {
		return nil, fmt.Errorf("tokens.issuers: %w", err)
	}
	return v, nil
}

// verifierConfig is how tokens are judged, whoever issues them.
func verifierConfig(cfg *config.Config, c token.Checker, log *slog.Logger) token.VerifierConfig {
	leeway := cfg.Tokens.Leeway
	if leeway == 0 {
		leeway = -1 // to the verifier 0 means its default
	}
	return token.VerifierConfig{Checker: c, Leeway: leeway, MaxLifetime: cfg.OwnMaxLifetime(), Logger: log}
}

// onlyIssuer returns the issuer whose tokens are accepted, or "" if there are several.
func onlyIssuer(cfg *config.Config) string {
	switch {
	case len(cfg.Tokens.Issuers) == 0:
		return cfg.Issuer.URL
	case len(cfg.Tokens.Issuers) == 1 && cfg.Issuer.URL == "":
		return cfg.Tokens.Issuers[0].Issuer
	}
	return ""
}

// providers returns what each issuer may tell. A logout token that names no audience that is
// known here was meant for another client, and must not count.
func providers(issuers []config.Issuer) map[string]provider.Settings {
	all := make(map[string]provider.Settings)
	for _, i := range issuers {
		s := provider.Settings{
			LogoutAudience: i.LogoutAudience, LogoutEnds: provider.Ends(i.LogoutEnds),
			EventAudience: i.EventsAudience, EventSubjects: i.EventsSubjects, EventsSuspend: i.EventsSuspend,
		}
		if len(s.LogoutAudience) == 0 {
			s.LogoutAudience = i.Audience
		}
		all[i.Issuer] = s
	}
	return all
}

func natsOf(n config.NATS) *cluster.NATS {
	var server cluster.NATSServer
	if n.Embedded != "" {
		server = embedded.At(n.Embedded)
	}
	return &cluster.NATS{
		URL: n.URL, Embed: server,
		CredsFile: n.CredsFile, NKeyFile: n.NKeyFile, TokenFile: n.TokenFile, User: n.User, PasswordFile: n.PasswordFile,
		CAFile: n.CAFile, CertFile: n.CertFile, KeyFile: n.KeyFile,
	}
}
