// ObjectStore in an S3 bucket.
#pragma once

#include "lib/objstore/aws.h"
#include "lib/objstore/location.h"
#include "lib/objstore/object_store.h"

namespace tikv::objstore {

// `aws` must outlive it.  Calls end with Cancelled soon after `cancelled` returns true.
std::unique_ptr<ObjectStore> NewS3Store(AwsClient* aws, backup::S3 settings, CancelCheck cancelled);

}  // namespace tikv::objstore
