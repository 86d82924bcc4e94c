SELECT 'connections', 100 * count(*) / current_setting('max_connections')::int
FROM pg_stat_activity WHERE backend_type = 'client backend';

SELECT 'longest_transaction', coalesce(extract(epoch FROM now() - min(xact_start))::int, 0)
FROM pg_stat_activity WHERE backend_type = 'client backend';

SELECT 'standbys', count(*)
FROM pg_stat_replication WHERE state = 'streaming' AND sync_state = 'quorum';

SELECT 'replication_lag', coalesce(max(pg_current_wal_lsn() - replay_lsn), 0)
FROM pg_stat_replication WHERE sync_state = 'quorum' HAVING NOT pg_is_in_recovery();
