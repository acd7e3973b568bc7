package database

import (
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

// serverSettings lists the settings that PostgreSQL lets a session change. pgx sends every parameter that it does not
// know to the server, which refuses the connection unless the name is one of these. A * stands for a family.
var serverSettings = strings.Fields(`
	array_nulls backend_flush_after backslash_quote bytea_output check_function_bodies
	client_connection_check_interval client_encoding client_min_messages commit_delay commit_siblings
	compute_query_id constraint_exclusion cpu_*_cost createrole_self_grant cursor_tuple_fraction datestyle
	deadlock_timeout debug_* default_statistics_target default_table_access_method default_tablespace
	default_text_search_config default_toast_compression default_transaction_* dynamic_library_path effective_*
	enable_*_reordering enable_*agg enable_*append enable_*join enable_*scan enable_*sort enable_gathermerge
	enable_material enable_memoize enable_nestloop enable_parallel_* enable_partition* enable_presorted_aggregate
	enable_self_join_elimination escape_string_warning exit_on_error extension_* extra_float_digits file_copy_method
	from_collapse_limit geqo* gin_* hash_mem_multiplier icu_validation_level idle_in_transaction_session_timeout
	idle_session_timeout intervalstyle io_combine_limit jit* join_collapse_limit lc_* lo_compat_privileges
	local_preload_libraries lock_timeout log_*_rate log_*_stats log_*connections log_duration log_error_verbosity
	log_lock_* log_min_* log_parameter_* log_replication_commands log_statement log_temp_files
	logical_decoding_work_mem maintenance_* max_parallel_* max_stack_depth md5_password_warnings min_parallel_*
	parallel_* password_encryption plan_cache_mode quote_all_identifiers random_page_cost recursive_worktable_factor
	restrict_nonsystem_relation_kind role row_security scram_iterations search_path seq_page_cost
	session_authorization session_preload_libraries session_replication_role standard_conforming_strings
	statement_timeout stats_fetch_consistency synchronize_seqscans synchronous_commit tcp_keepalives_*
	tcp_user_timeout temp_* timezone timezone_abbreviations track_* transaction_* transform_null_equals
	update_process_title vacuum_* wal_compression wal_init_zero wal_recycle wal_sender_timeout wal_skip_threshold
	work_mem xmlbinary xmloption`)

// customSetting matches the settings of extensions and applications, which the server accepts under any name.
var customSetting = regexp.MustCompile(`^\w+(\.\w+)+$`)

// takeServerSettings moves the settings of the server into query. The server ignores the case of their names, but
// accepts no other spelling.
func takeServerSettings(params *parameters, query url.Values) {
	params.remaining = slices.DeleteFunc(params.remaining, func(p parameter) bool {
		isSetting := isServerSetting(strings.ToLower(p.name))
		if isSetting {
			query.Set(p.name, p.value)
		}
		return isSetting
	})
}

func isServerSetting(name string) bool {
	return customSetting.MatchString(name) || slices.ContainsFunc(serverSettings, func(pattern string) bool {
		matches, _ := path.Match(pattern, name)
		return matches
	})
}
