tikv_library(NAME server_coprocessor_exec
  SOURCES aggregate.cc aggregation.cc expression_builder.cc group_keys.cc limit.cc plan.cc projection.cc
    query.cc result_writer.cc selection.cc top_n.cc value_store.cc
  DEPS server_coprocessor_codec server_coprocessor_expr proto absl::flat_hash_map)
