tikv_library(NAME e2e_sim_checkers
  SOURCES chain.cc dependency_graph.cc key_set.cc list.cc list_append.cc list_append_cycles.cc
          list_append_text.cc register.cc register_search.cc
  DEPS lib_base absl::flat_hash_map absl::flat_hash_set)

tikv_binary(NAME check-list-append COLD
  SOURCES list_append_main.cc
  DEPS e2e_sim_checkers)

tikv_test(NAME e2e_sim_checkers_test SLOW "*TakesGood*:*AgreesWith*:*AmongHundreds"
  SOURCES chain_test.cc key_set_test.cc list_append_model_test.cc list_append_test.cc
          register_test.cc
  DEPS e2e_sim_checkers lib_env)
