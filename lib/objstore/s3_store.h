// ObjectStore in an S3 bucket.
#pragma once

#include "lib/objstore/object_store.h"
#include "lib/objstore/s3_client.h"

namespace tikv::objstore {

std::unique_ptr<ObjectStore> NewS3Store(std::unique_ptr<S3Client> client);

}  // namespace tikv::objstore
