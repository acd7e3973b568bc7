# Alerts for a Rescind cluster. Each says what it means and what to do. Unit tests:
#
#   promtool test rules rules_test.yml
#
# runbook_url is a path in the repository. Put the address of your copy before it; the Helm chart
# does that by prometheusRule.runbookBase.
groups:
  - name: rescind
    rules:
      - alert: RescindDown
        expr: 'up == 0 and on (job) count by (job) (last_over_time(rescind_build_info[1d]))'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Rescind on {{ $labels.instance }} does not answer"
          description: "The node is down, or its metrics can't be reached. Its checks are not answered."
          do: "Look at the process and its log. The other nodes hold what it acknowledged to more than itself."
          runbook_url: docs/runbooks/RescindDown.md
      - alert: RescindRestarts
        expr: |
          changes(process_start_time_seconds[15m]) >= 3
          and on (job, instance) last_over_time(rescind_build_info[15m])
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Rescind on {{ $labels.instance }} was started {{ $value }} times within 15 minutes"
          description: "Something ends it again and again, and a supervisor starts it. Each time it has to synchronise before it answers."
          do: "Its log says why it ended: a disk that fails, too little memory, or another process that runs from a copy of its data folder."
          runbook_url: docs/runbooks/RescindRestarts.md
      - alert: RescindIdentityConflict
        expr: 'increase(rescind_identity_conflicts_total[15m]) > 0'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Two processes run from copies of one Rescind data folder"
          description: "By the word of the one that stopped, as heard by {{ $labels.instance }}. What only that one had accepted may be missing elsewhere."
          do: "The finding identity-conflict in GET /v1/cluster names the node. Give the one that has stopped an empty data folder."
          runbook_url: docs/runbooks/RescindIdentityConflict.md
      - alert: RescindNotReady
        expr: 'rescind_ready == 0'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Rescind on {{ $labels.instance }} is not ready"
          description: "It answers checks by 503: it has not loaded or not synchronised yet, its disk has failed, or its clock is off."
          do: "GET /readyz says why, in words."
          runbook_url: docs/runbooks/RescindNotReady.md
      - alert: RescindStale
        expr: 'rescind_staleness_bound_seconds > 10'
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Rescind on {{ $labels.instance }} may be {{ $value | humanizeDuration }} behind"
          description: "A revocation that a listed member acknowledged that long ago may be unknown here; +Inf: no bound can be stated. With checks.on-stale: reject, checks are answered by 503."
          do: "rescind_staleness_seconds names the peer. See whether it lives, and whether UDP and TCP 7946 or NATS get through. Without cluster.members a dead one counts until cluster.forget-after."
          runbook_url: docs/runbooks/RescindStale.md
      - alert: RescindMembersInconsistent
        expr: 'rescind_members{state="alive"} != on (job) group_left () (count by (job) (rescind_members{state="alive"}) - 1)'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} sees {{ $value }} others, not as many as there are"
          description: "The nodes of one job disagree on who is a member: a split that one side may not see, a node of another cluster name or key, or one that is not scraped."
          do: "Compare 'rescind members' of two nodes. Check gossip.join, nats.url and cluster.name of the odd one."
          runbook_url: docs/runbooks/RescindMembersInconsistent.md
      - alert: RescindMemberUnreachable
        expr: 'rescind_members{state="unreachable"} > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} can't reach {{ $value }} members"
          description: "A member is unreachable and has not left. Named members go on while a majority is left. Without cluster.members it counts in staleness, all and majority until cluster.forget-after."
          do: "Bring it back, or wait until it is removed if it is gone for good."
          runbook_url: docs/runbooks/RescindMemberUnreachable.md
      - alert: RescindDigestsDiverge
        expr: |
          increase(rescind_records_reconciled_total[15m]) > 0
          or on (job, instance)
          (
            increase(rescind_reconciliations_total{outcome="different"}[1h]) > 0
            unless on (job, instance) increase(rescind_reconciliations_total{outcome="equal"}[1h]) > 0
            unless on (job) sum by (job) (increase(rescind_revocations_accepted_total[1h])) > 0
          )
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The sets of the nodes differ again and again, as {{ $labels.instance }} finds"
          description: "Comparisons find records that no stream brought, for half an hour; or the sums of two nodes are never equal though nobody revokes. After a crash a little of the first is normal, and is repaired."
          do: "Look at rescind_memory_corruptions_total and for a node with failing memory or disk: start it with an empty folder, it fills itself from its peers."
          runbook_url: docs/runbooks/RescindDigestsDiverge.md
      - alert: RescindMemoryCorrupted
        expr: 'increase(rescind_memory_corruptions_total[1h]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The revocation list in the memory of Rescind on {{ $labels.instance }} was corrupted"
          description: "A part of the list does not match its checksum: a bit of memory has flipped, or Rescind has a bug. The next comparison with a peer repairs it."
          do: "Test the machine's memory. If it comes again, report it."
          runbook_url: docs/runbooks/RescindMemoryCorrupted.md
      - alert: RescindDoubleUse
        expr: 'increase(rescind_tokens_double_uses_total[5m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "A one-time token was used twice, the second time on {{ $labels.instance }}"
          description: "Two nodes accepted the same one-time token within the propagation window, which mode available allows."
          do: "The log of both nodes names the digest. Use mode strict where this matters, or one-time.on-double-use: end-session."
          runbook_url: docs/runbooks/RescindDoubleUse.md
      - alert: RescindNearLimit
        expr: 'rescind_revocations_used_ratio > 0.8'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: "At the limit of number or of memory new revocations are refused: nothing is evicted."
          do: "Raise revocations.max or memory.limit if memory allows; find who revokes so much (rescind_revocations_accepted_total by scope, the audit log)."
          runbook_url: docs/runbooks/RescindNearLimit.md
      - alert: RescindCallersNearLimit
        expr: 'increase(rescind_rate_near_limit_total[10m]) > 0'
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "Callers of Rescind on {{ $labels.instance }} come near the limit {{ $labels.limit }}"
          description: "They make more than 80 % of the requests that they may; beyond it they are answered by 429, see rescind_rate_limited_total."
          do: "Find out whether that is abuse, or raise http.client-rate or admin.rate."
          runbook_url: docs/runbooks/RescindCallersNearLimit.md
      - alert: RescindFull
        expr: 'increase(rescind_revocations_refused_total{reason="full"}[5m]) > 0'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Rescind on {{ $labels.instance }} refuses logouts: it is full"
          description: "revocations.max is reached. Whoever logs out is answered by 503."
          do: "As at RescindNearLimit, at once."
          runbook_url: docs/runbooks/RescindFull.md
      - alert: RescindRefuses
        expr: 'sum by (job, instance, reason) (increase(rescind_revocations_refused_total{reason=~"failed|not_ready|isolated|timeout"}[5m])) > 0'
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Rescind on {{ $labels.instance }} refuses logouts: {{ $labels.reason }}"
          description: "Whoever logs out there is answered by 503. failed, timeout: its disk, or the stream in JetStream, takes nothing. isolated: it hears no peer."
          do: "Its log says why. Look at the disk or at the NATS servers; send logouts to another node meanwhile."
          runbook_url: docs/runbooks/RescindRefuses.md
      - alert: RescindConfigInconsistent
        expr: 'count by (job) (count_values by (job) ("hash", rescind_config_hash)) > 1'
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The nodes of {{ $labels.job }} run with {{ $value }} different settings"
          description: "Settings that must be the same on every node of a cluster are not."
          do: "Compare 'rescind config print' of the nodes. During a roll-out this ends by itself."
          runbook_url: docs/runbooks/RescindConfigInconsistent.md
      - alert: RescindConfigReloadFailed
        expr: 'rescind_config_last_reload_successful == 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} can't use its changed settings"
          description: "The settings, or a file that they name, could not be read again. What was read before is in force."
          do: "The log says what is wrong with them; so does 'rescind config check'."
          runbook_url: docs/runbooks/RescindConfigReloadFailed.md
      - alert: RescindRestartRequired
        expr: 'rescind_config_restart_required > 0'
        for: 1d
        labels: {severity: info}
        annotations:
          summary: "Rescind on {{ $labels.instance }} waits for a restart to take over {{ $value }} settings"
          description: "The settings file says something else than what runs, and these settings can't be changed while it runs."
          do: "Restart the node when it suits; GET /v1/cluster names the settings."
          runbook_url: docs/runbooks/RescindRestartRequired.md
      - alert: RescindTransportDown
        expr: 'rescind_transport_connected == 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} reaches nobody by {{ $labels.transport }}"
          description: "One of two ways is gone; the other carries on, without insurance. With one way only, logouts stay on this node."
          do: "Check the NATS servers, or UDP and TCP 7946 between the nodes. The log says what failed."
          runbook_url: docs/runbooks/RescindTransportDown.md
      - alert: RescindTransportRefused
        expr: 'increase(rescind_transport_logins_refused_total[15m]) > 2'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} and its {{ $labels.transport }} server do not accept each other"
          description: "A credential or a certificate has expired, was replaced, or is not known there. The node keeps trying, and logouts travel by gossip alone."
          do: "Put the right file in place: it is read again at the next try. 'rescind status' and the log say what the server refuses."
          runbook_url: docs/runbooks/RescindTransportRefused.md
      - alert: RescindPropagationSlow
        expr: 'histogram_quantile(0.99, sum by (job, le) (rate(rescind_propagation_seconds_bucket[10m]))) > 1'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A logout takes up to {{ $value | humanizeDuration }} to reach the others"
          description: "One in a hundred acknowledgements of another node took longer than a second."
          do: "rescind_peer_propagation_seconds names the slow peer. Look at rescind_store_sync_seconds (a slow disk), rescind_repairs_total (loss) and the processors."
          runbook_url: docs/runbooks/RescindPropagationSlow.md
      - alert: RescindClockSkew
        expr: 'abs(rescind_clock_skew_seconds) > 10'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clocks of {{ $labels.instance }} and {{ $labels.peer }} differ by {{ $value | humanizeDuration }}"
          description: "Beyond 30 s against most of its peers a node takes no revocations."
          do: "Set the clock right (NTP). The node that differs from all others is the wrong one."
          runbook_url: docs/runbooks/RescindClockSkew.md
      - alert: RescindForeignMessages
        expr: 'increase(rescind_messages_refused_total{reason="foreign"}[10m]) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} receives messages that are not encrypted with its key"
          description: "A node with another key, cluster name or version, or somebody else on the port."
          do: "The log says which. Finish the upgrade or the rotation of keys, or find out who it is."
          runbook_url: docs/runbooks/RescindForeignMessages.md
      - alert: RescindStoreSlow
        expr: 'histogram_quantile(0.99, sum by (job, instance, le) (rate(rescind_store_sync_seconds_bucket[10m]))) > 0.5 or increase(rescind_store_slow_operations_total[10m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of Rescind on {{ $labels.instance }} is slow"
          description: "A logout is answered after it is on disk, and one in a hundred syncs takes longer than half a second; or an operation took longer than five."
          do: "Look at the disk and what else uses it."
          runbook_url: docs/runbooks/RescindStoreSlow.md
      - alert: RescindQueueFilling
        expr: 'rescind_queue_length / rescind_queue_limit > 0.8'
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The queue {{ $labels.queue }} of Rescind on {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          description: "More arrives than the node works off. Messages beyond the limit are dropped and repaired later, revocations wait."
          do: "Look at the processors and the disk of the node, and at who revokes so much."
          runbook_url: docs/runbooks/RescindQueueFilling.md
      - alert: RescindMessagesDropped
        expr: 'increase(rescind_messages_dropped_total[5m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} keeps dropping messages of its peers"
          description: "They come faster than they can be taken, time and again. Repair brings them again, later."
          do: "As at RescindQueueFilling."
          runbook_url: docs/runbooks/RescindMessagesDropped.md
      - alert: RescindKeysOld
        expr: 'rescind_jwks_age_seconds > 3600'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} can't fetch the keys of {{ $labels.issuer }}"
          description: "The last good set is in use; +Inf: there is none, and its tokens are refused by 503."
          do: "Check the URL from the node; the log says what came. rescind_jwks_failures_total counts."
          runbook_url: docs/runbooks/RescindKeysOld.md
      - alert: RescindCertificateExpires
        expr: 'rescind_certificate_expiry_timestamp_seconds - time() < 3 * 86400'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "What {{ $labels.file }} of Rescind on {{ $labels.instance }} names expires in {{ $value | humanizeDuration }}"
          description: "After that clients can't connect (http.tls-cert-file), or operators with certificates are not let in (admin.client-ca-file; with admin.client-crl-file none of them)."
          do: "Renew the file; it is read again without a restart. Where certificates live for less than some days, raise or drop this alert and look at the finding certificate-expires of rescind status."
          runbook_url: docs/runbooks/RescindCertificateExpires.md
      - alert: RescindRefreshReuse
        expr: 'increase(rescind_refresh_reuses_total[10m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "A refresh token was used again on {{ $labels.instance }}"
          description: "Theft, or a client that has kept an old token. The session has been ended."
          do: "The log names the issuer. If many clients do it, look at how they store what they get."
          runbook_url: docs/runbooks/RescindRefreshReuse.md
      - alert: RescindOneTimeUndecided
        expr: 'increase(rescind_tokens_consume_refused_total{reason="undecided"}[10m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Strict one-time tokens can't be used on {{ $labels.instance }}"
          description: "JetStream has no quorum, is away, or is not known to sync."
          do: "The log says which. Check the servers in nats.url."
          runbook_url: docs/runbooks/RescindOneTimeUndecided.md
      - alert: RescindVersionsMixed
        expr: 'count by (job) (count by (job, version) (rescind_build_info)) > 1'
        for: 1h
        labels: {severity: info}
        annotations:
          summary: "The nodes of {{ $labels.job }} run {{ $value }} versions"
          description: "An upgrade is under way, or was not finished."
          do: "Finish it."
          runbook_url: docs/runbooks/RescindVersionsMixed.md
      - alert: RescindDiskFilling
        expr: 'rescind_store_free_bytes < rescind_store_bytes + 128 * 1024 * 1024'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of Rescind on {{ $labels.instance }} has {{ $value | humanize1024 }}B left"
          description: "Merging tables can need as much room again as the data folder has. A node whose disk is full ends."
          do: "Free space on the file system of data.dir, or enlarge the volume."
          runbook_url: docs/runbooks/RescindDiskFilling.md
      - alert: RescindStoreErrors
        expr: 'increase(rescind_store_background_errors_total[15m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} can't read or merge its tables"
          description: "The disk is failing. The node ends when a write fails."
          do: "The log has the error. Replace the disk."
          runbook_url: docs/runbooks/RescindStoreErrors.md
      - alert: RescindOtherProtocol
        expr: 'increase(rescind_messages_other_version_total[5m]) > 0'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Rescind on {{ $labels.instance }} hears nodes of another protocol version"
          description: "They ignore each other, so a logout at one does not reach the other."
          do: "Finish the upgrade, or take it back."
          runbook_url: docs/runbooks/RescindOtherProtocol.md
      - alert: RescindRogueMember
        expr: 'increase(rescind_messages_refused_total{reason!="foreign"}[10m]) > 0'
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} keeps refusing what a member says: {{ $labels.reason }}"
          description: "Somebody who has the cluster's key says what can't be true of others. It is not believed."
          do: "Find that node, and rotate the transport keys away from it."
          runbook_url: docs/runbooks/RescindRogueMember.md
      - alert: RescindReconnects
        expr: 'increase(rescind_transport_reconnects_total[15m]) > 5'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} connects to {{ $labels.transport }} again and again"
          description: "Logouts take the other transport or a repair meanwhile, and so arrive later."
          do: "Look at the servers' logs, and at what ends connections between them and the node."
          runbook_url: docs/runbooks/RescindReconnects.md
      - alert: RescindStatusListsMissing
        expr: 'rescind_status_lists_missing > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} lacks status lists of {{ $labels.issuer }}"
          description: "Tokens that refer to them get 503, or pass unchecked with accept-unknown-status."
          do: "The log says what came instead. Fetch the URL from the node."
          runbook_url: docs/runbooks/RescindStatusListsMissing.md
      - alert: RescindEventPollsFail
        expr: 'rescind_event_poll_age_seconds > 600'
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.transmitter }} does not answer the polls of Rescind on {{ $labels.instance }}"
          description: "Sessions that its security events would have ended go on."
          do: "The log says what came. Check events-poll-url and the token."
          runbook_url: docs/runbooks/RescindEventPollsFail.md
      - alert: RescindEventsNotTaken
        expr: 'increase(rescind_events_polled_total{result!="taken"}[10m]) > 0'
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Rescind on {{ $labels.instance }} does not take events of {{ $labels.transmitter }}: {{ $labels.result }}"
          description: "What they name has not ended. Those that are kept come again; those that are refused do not."
          do: "The log says why: full, not ready, no keys, or another audience."
          runbook_url: docs/runbooks/RescindEventsNotTaken.md
      - alert: RescindEventsWaiting
        expr: 'min_over_time(rescind_events_waiting[15m]) > 0 unless on (job, instance, receiver) increase(rescind_event_deliveries_total{result="delivered"}[15m]) > 0'
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.receiver }} takes no security events from Rescind on {{ $labels.instance }}"
          description: "It does not learn of logouts. Beyond events.queue-bytes the oldest are dropped."
          do: "The log says what it answers. A receiver that polls must poll every node."
          runbook_url: docs/runbooks/RescindEventsWaiting.md
      - alert: RescindEventsLost
        expr: 'increase(rescind_event_deliveries_total{result!="delivered"}[10m]) > 0'
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Security events for {{ $labels.receiver }} were lost on {{ $labels.instance }}: {{ $labels.result }}"
          description: "The receiver will never learn of these logouts."
          do: "Have it end its sessions. Raise events.queue-bytes, or mend what it refuses."
          runbook_url: docs/runbooks/RescindEventsLost.md
