/* The handlers of routes.def. A begin handler parses the HTTP request and submits a coordinator
 * request. A show handler writes the HTTP response. */
#ifndef SERVER_ADMIN_HANDLERS_H
#define SERVER_ADMIN_HANDLERS_H

struct admin;
struct exchange;

typedef void show_handler(struct exchange *exchange, const void *response);

show_handler web_show;
show_handler probes_livez;
show_handler probes_startedz;
show_handler probes_readyz;
show_handler metrics_show;
show_handler openapi_show;
show_handler backup_log_show;
show_handler backup_salvage_show;
show_handler backup_restore_show;
show_handler backup_show;
show_handler cluster_show;
show_handler feature_level_show;
show_handler owner_epoch_show;
show_handler owner_epoch_raise_show;
show_handler cluster_change_nodes_show;
show_handler cluster_change_leader_show;
show_handler gateway_status_show;
show_handler gateway_lists_hidden;
show_handler gateway_lists_groups;
show_handler gateway_lists_mirror;
show_handler gateway_move_show;
show_handler gateway_status_forget_show;
show_handler groups_show;
show_handler group_show;
show_handler group_offsets_show;
show_handler group_seek_show;
show_handler group_shard_list_show;
show_handler group_owners_show;
show_handler group_history_show;
show_handler group_health_show;
show_handler group_plan_route_show;
show_handler group_remove_member_show;
show_handler group_start_show;
show_handler group_policy_show;
show_handler group_policy_change_show;
show_handler group_delete_show;
show_handler topics_show;
show_handler topic_create_show;
show_handler topic_show;
show_handler topic_offsets_show;
show_handler topic_grow_show;
show_handler topic_delete_show;
show_handler shards_show;
show_handler named_shards_show;
show_handler named_shards_put_show;
show_handler named_shards_delete_show;
show_handler shard_holders_show;
show_handler shard_change_show;
show_handler users_show;
show_handler users_one_show;
show_handler users_change_show;
show_handler quotas_show;
show_handler quotas_change_show;
show_handler acl_routes_show;
show_handler acl_routes_add_show;
show_handler acl_routes_remove_show;

typedef void begin_handler(struct exchange *exchange);

begin_handler backup_restore_begin;
begin_handler feature_level_begin;
begin_handler owner_epoch_raise_begin;
begin_handler cluster_change_nodes_begin;
begin_handler cluster_change_leader_begin;
begin_handler gateway_move_begin;
begin_handler gateway_status_forget_begin;
begin_handler group_delete_begin;
begin_handler group_seek_begin;
begin_handler group_seek_status_begin;
begin_handler group_plan_route_begin;
begin_handler group_remove_member_begin;
begin_handler group_start_begin;
begin_handler group_settings_begin;
begin_handler group_pause_begin;
begin_handler group_resume_begin;
begin_handler group_drain_begin;
begin_handler group_undrain_begin;
begin_handler group_pin_begin;
begin_handler topic_create_begin;
begin_handler topic_offsets_begin;
begin_handler topic_grow_begin;
begin_handler topic_delete_begin;
begin_handler named_shards_begin;
begin_handler named_shards_put_begin;
begin_handler named_shards_delete_begin;
begin_handler shard_holders_begin;
begin_handler shard_split_begin;
begin_handler shard_merge_begin;
begin_handler shard_seal_begin;
begin_handler shard_end_begin;
begin_handler users_add_begin;
begin_handler users_password_begin;
begin_handler users_delete_begin;
begin_handler quotas_change_begin;
begin_handler acl_routes_add_begin;
begin_handler acl_routes_remove_begin;

#endif
