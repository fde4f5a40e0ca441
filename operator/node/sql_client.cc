#include "operator/node/sql_client.h"

#include <absl/strings/ascii.h>
#include <mysql.h>
#include <mysqld_error.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <memory>

#include "lib/base/status.h"
#include "operator/spec/names.h"

namespace tikv_operator::node {
namespace {

constexpr int kPollMs = 20, kMostPolls = 150;

// Whoever writes a TikvCluster chooses the server, so it may not ask for files or plugins.
void SetSqlOptions(MYSQL* connection) {
  const unsigned int local_infile = 0;
  const my_bool tls = 1;
  const size_t max_packet_bytes = 1 << 20;
  mysql_options(connection, MYSQL_OPT_LOCAL_INFILE, &local_infile);
  mysql_options(connection, MARIADB_OPT_RESTRICTED_AUTH, "mysql_native_password");
  mysql_options(connection, MYSQL_OPT_MAX_ALLOWED_PACKET, &max_packet_bytes);
  mysql_options(connection, MYSQL_OPT_SSL_ENFORCE, &tls);
  mysql_options(connection, MYSQL_OPT_NONBLOCK, nullptr);
}

// Continues a non-blocking call until it ends, and makes it time out once `polls` are used up.  The
// library's own timeouts apply to each read, so a slow server could hold a worker without limit.
template <class Continue>
void FinishSqlCall(MYSQL* connection, int awaited, int* polls, Continue resume) {
  while (awaited != 0) {
    const bool writes = (awaited & MYSQL_WAIT_WRITE) != 0;
    pollfd polled{mysql_get_socket(connection), writes ? int16_t{POLLOUT} : int16_t{POLLIN}, 0};
    if (--*polls < 0) {
      shutdown(polled.fd, SHUT_RDWR);
      awaited = resume(MYSQL_WAIT_TIMEOUT);
    } else if (poll(&polled, 1, kPollMs) > 0) {
      awaited = resume(writes ? MYSQL_WAIT_WRITE : MYSQL_WAIT_READ);
    }
  }
}

absl::Status SqlError(MYSQL* connection) {
  const unsigned int code = mysql_errno(connection);
  if (code == ER_ACCESS_DENIED_ERROR || code == ER_ACCESS_DENIED_NO_PASSWORD_ERROR)
    return absl::UnauthenticatedError("wrong password");
  std::string text = mysql_error(connection);
  std::ranges::replace_if(
      text, [](unsigned char c) { return !absl::ascii_isprint(c); }, '?');
  const bool of_the_client = code >= 2000 && code < 3000;
  return of_the_client ? tikv::Unavailable("{}", text)
                       : tikv::FailedPrecondition("TiDB refuses root: {}", text);
}

}  // namespace

absl::Status RunSqlAsRoot(const std::string& host, const std::string& password,
                          const std::string& statement) {
  const std::unique_ptr<MYSQL, decltype(&mysql_close)> owner(mysql_init(nullptr), mysql_close);
  MYSQL* const connection = owner.get();
  if (connection == nullptr) return tikv::Unavailable("no memory for an SQL connection");
  SetSqlOptions(connection);
  int polls = kMostPolls;
  MYSQL* connected = nullptr;
  int awaited = mysql_real_connect_start(&connected, connection, host.c_str(), "root",
                                         password.c_str(), nullptr, spec::kTidbPort, nullptr, 0);
  FinishSqlCall(connection, awaited, &polls,
                [&](int event) { return mysql_real_connect_cont(&connected, connection, event); });
  if (connected == nullptr) return SqlError(connection);
  if (statement.empty()) return absl::OkStatus();
  int failed = 0;
  awaited = mysql_real_query_start(&failed, connection, statement.data(), statement.size());
  FinishSqlCall(connection, awaited, &polls,
                [&](int event) { return mysql_real_query_cont(&failed, connection, event); });
  return failed == 0 ? absl::OkStatus() : SqlError(connection);
}

}  // namespace tikv_operator::node
