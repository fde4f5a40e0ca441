// An authority and what it signed, in files, for tests of TLS.
#pragma once

#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

namespace tikv::http {

// Three PEM files in a folder of their own, which ends with the object.
class TestCertificates {
 public:
  // Whom the certificate is for.
  struct Holder {
    std::vector<std::string> common_names = {"tikv"};
    std::string alt_names = "IP:127.0.0.1,DNS:tikv";
    long seconds = 3600;  // Until it expires.
    std::string usages;   // Extended key usages; without them, all are allowed.
    long ca_seconds = 3600;
    std::string ca_usages;
  };

  TestCertificates() {
    char pattern[] = "/tmp/certificates-XXXXXX";
    dir_ = mkdtemp(pattern);
  }
  ~TestCertificates() { std::filesystem::remove_all(dir_); }
  TestCertificates(const TestCertificates&) = delete;
  TestCertificates& operator=(const TestCertificates&) = delete;

  std::string ca_path() const { return dir_ + "/ca.pem"; }
  std::string cert_path() const { return dir_ + "/cert.pem"; }
  std::string key_path() const { return dir_ + "/key.pem"; }

  // A new authority of that name, and a certificate for "tikv" at 127.0.0.1.
  void Replace(const char* authority) { Replace(authority, Holder()); }
  void Replace(const char* authority, const Holder& holder) {
    const Pair ca = Issue(
        {.common_names = {authority}, .seconds = holder.ca_seconds, .usages = holder.ca_usages},
        nullptr);
    const Pair own = Issue(holder, &ca);
    Write(ca_path(), [&](BIO* b) { PEM_write_bio_X509(b, ca.certificate.get()); });
    Write(key_path(), [&](BIO* b) {
      PEM_write_bio_PrivateKey(b, own.key.get(), nullptr, nullptr, 0, nullptr, nullptr);
    });
    Write(cert_path(), [&](BIO* b) { PEM_write_bio_X509(b, own.certificate.get()); });
  }

 private:
  using Key = std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)>;
  using Certificate = std::unique_ptr<X509, void (*)(X509*)>;
  struct Pair {
    Key key{EVP_EC_gen("P-256"), EVP_PKEY_free};
    Certificate certificate{X509_new(), X509_free};
  };

  static void Extend(X509* certificate, int nid, const char* value) {
    X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, nullptr, nid, value);
    X509_add_ext(certificate, extension, -1);
    X509_EXTENSION_free(extension);
  }

  // Signed by `issuer`, or by itself as an authority.
  static Pair Issue(const Holder& holder, const Pair* issuer) {
    Pair made;
    X509* x = made.certificate.get();
    X509_set_version(x, 2);
    static long serial = 0;
    ASN1_INTEGER_set(X509_get_serialNumber(x), ++serial);
    X509_gmtime_adj(X509_getm_notBefore(x), -3600);
    X509_gmtime_adj(X509_getm_notAfter(x), holder.seconds);
    X509_set_pubkey(x, made.key.get());
    X509_NAME* subject = X509_get_subject_name(x);
    for (const std::string& name : holder.common_names) {
      X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC,
                                 reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0);
    }
    X509_set_issuer_name(
        x, issuer == nullptr ? subject : X509_get_subject_name(issuer->certificate.get()));
    if (issuer == nullptr) {
      Extend(x, NID_basic_constraints, "critical,CA:TRUE");
    } else {
      Extend(x, NID_subject_alt_name, holder.alt_names.c_str());
    }
    if (!holder.usages.empty()) Extend(x, NID_ext_key_usage, holder.usages.c_str());
    X509_sign(x, issuer == nullptr ? made.key.get() : issuer->key.get(), EVP_sha256());
    return made;
  }

  template <class F>
  static void Write(const std::string& path, F write) {
    BIO* bio = BIO_new_file(path.c_str(), "w");
    write(bio);
    BIO_free(bio);
  }

  std::string dir_;
};

}  // namespace tikv::http
