#include "server/coprocessor/codec/datum.h"

#include <bit>

#include "lib/base/bytes.h"

namespace tikv::copr {
namespace {

constexpr uint64_t kSignBit = uint64_t{1} << 63;

int64_t FromZigZag(uint64_t value) { return static_cast<int64_t>(value >> 1 ^ (0 - (value & 1))); }
uint64_t ToZigZag(int64_t value) {
  return static_cast<uint64_t>(value) << 1 ^ static_cast<uint64_t>(value >> 63);
}

// A YEAR column has the unsigned flag, but is stored signed.
bool IsStoredUnsigned(const FieldType& type) {
  return type.is_hybrid() || (type.is_unsigned() && type.type != SqlType::kYear);
}

bool SkipBytes(std::string_view* in, uint64_t count) {
  if (in->size() < count) return false;
  in->remove_prefix(count);
  return true;
}

bool SkipMemcomparable(std::string_view* in) {
  while (in->size() >= 9) {
    const auto marker = static_cast<uint8_t>((*in)[8]);
    in->remove_prefix(9);
    if (marker != 0xff) return marker >= 0xff - 8;
  }
  return false;
}

bool SkipDatumBody(DatumFlag flag, std::string_view* in) {
  switch (flag) {
    case DatumFlag::kNull:
      return true;
    case DatumFlag::kInt:
    case DatumFlag::kUint:
    case DatumFlag::kFloat:
    case DatumFlag::kDuration:
      return SkipBytes(in, 8);
    case DatumFlag::kVarint:
    case DatumFlag::kUvarint:
      return GetVarint(in).has_value();
    case DatumFlag::kBytes:
      return SkipMemcomparable(in);
    case DatumFlag::kCompactBytes: {
      const std::optional<uint64_t> length = GetVarint(in);
      return length && SkipBytes(in, static_cast<uint64_t>(FromZigZag(*length)));
    }
    case DatumFlag::kDecimal:
      return Decimal::Decode(in).has_value();
    case DatumFlag::kJson:
      return Json::Decode(in).has_value();
    case DatumFlag::kVector:
      return FloatVector::Decode(in).has_value();
  }
  return false;
}

// REQUIRES: `encoded` is one whole memcomparable string.
std::string_view WithoutGroupMarkers(std::string_view encoded, EvalContext* context) {
  const size_t groups = encoded.size() / 9;
  const size_t size = groups * 8 - (0xff - static_cast<uint8_t>(encoded.back()));
  if (groups == 1) return encoded.substr(0, size);
  char* plain = context->Allocate(groups * 8);
  for (size_t i = 0; i < groups; ++i) std::memcpy(plain + i * 8, encoded.data() + i * 9, 8);
  return {plain, size};
}

template <class Signed, class Unsigned>
int64_t Widen(std::string_view cell, bool is_signed) {
  Unsigned bits = 0;
  std::memcpy(&bits, cell.data(), sizeof(bits));
  return is_signed ? int64_t{static_cast<Signed>(bits)} : static_cast<int64_t>(bits);
}

template <class T>
bool SetDecoded(std::string_view body, Column* out, size_t row) {
  const std::optional<T> value = T::Decode(&body);
  out->Set(row, value);
  return value.has_value();
}

// Appends the datum of each C++ type.
struct DatumWriter {
  void Flag(DatumFlag flag) const { out->push_back(static_cast<char>(flag)); }
  void Varint(DatumFlag flag, uint64_t value) const {
    Flag(flag);
    PutVarint(out, value);
  }

  void Write(int64_t value) const {
    const bool is_unsigned = IsStoredUnsigned(type);
    is_unsigned ? Varint(DatumFlag::kUvarint, value) : Varint(DatumFlag::kVarint, ToZigZag(value));
  }
  void Write(double value) const {
    const auto bits = std::bit_cast<uint64_t>(value);
    Flag(DatumFlag::kFloat);
    PutBig64(out, (bits & kSignBit) == 0 ? bits | kSignBit : ~bits);
  }
  void Write(const Decimal& value) const {
    Flag(DatumFlag::kDecimal);
    value.Encode(out);
  }
  void Write(std::string_view value) const {
    Varint(DatumFlag::kCompactBytes, ToZigZag(static_cast<int64_t>(value.size())));
    out->append(value);
  }
  void Write(DateTime value) const {
    if (type.type == SqlType::kTimestamp) value = value.ConvertZone(zone, absl::UTCTimeZone());
    Varint(DatumFlag::kUvarint, value.Packed());
  }
  void Write(SqlDuration value) const { Varint(DatumFlag::kVarint, ToZigZag(value.nanos)); }
  void Write(Json value) const {
    Flag(DatumFlag::kJson);
    out->append(value.bytes());
  }
  void Write(FloatVector value) const {
    Flag(DatumFlag::kVector);
    out->append(value.bytes());
  }

  const FieldType& type;
  absl::TimeZone zone;
  std::string* out;
};

}  // namespace

double ReadComparableDouble(std::string_view bytes) {
  const uint64_t bits = ReadComparableUint(bytes);
  return std::bit_cast<double>((bits & kSignBit) != 0 ? bits ^ kSignBit : ~bits);
}

std::optional<std::string_view> CutDatum(std::string_view* in) {
  if (in->empty()) return std::nullopt;
  std::string_view rest = in->substr(1);
  if (!SkipDatumBody(static_cast<DatumFlag>(in->front()), &rest)) return std::nullopt;
  const std::string_view datum = in->substr(0, in->size() - rest.size());
  *in = rest;
  return datum;
}

std::optional<int64_t> DatumToInt(std::string_view datum) {
  if (datum.empty()) return std::nullopt;
  const auto flag = static_cast<DatumFlag>(datum[0]);
  datum.remove_prefix(1);
  if (flag == DatumFlag::kVarint || flag == DatumFlag::kUvarint) {
    const std::optional<uint64_t> value = GetVarint(&datum);
    if (!value) return std::nullopt;
    return flag == DatumFlag::kVarint ? FromZigZag(*value) : static_cast<int64_t>(*value);
  }
  if (datum.size() < 8) return std::nullopt;
  if (flag == DatumFlag::kUint) return static_cast<int64_t>(ReadComparableUint(datum));
  if (flag == DatumFlag::kInt || flag == DatumFlag::kDuration) return ReadComparableInt(datum);
  return std::nullopt;
}

bool ValueDecoder::FromDatum(std::string_view datum, Column* out, size_t row) const {
  std::string_view body = datum.substr(1);
  switch (static_cast<DatumFlag>(datum[0])) {
    case DatumFlag::kNull:
      out->SetNull(row);
      return true;
    case DatumFlag::kBytes:
      return storage_ == EvalType::kString &&
             SetBody(WithoutGroupMarkers(body, context_), out, row);
    case DatumFlag::kCompactBytes:
      return storage_ == EvalType::kString && GetVarint(&body) && SetBody(body, out, row);
    case DatumFlag::kFloat:
      return storage_ == EvalType::kReal && SetBody(body, out, row);
    case DatumFlag::kDecimal:
      return storage_ == EvalType::kDecimal && SetBody(body, out, row);
    case DatumFlag::kJson:
      return storage_ == EvalType::kJson && SetBody(body, out, row);
    case DatumFlag::kVector:
      return storage_ == EvalType::kVector && SetBody(body, out, row);
    default: {
      const std::optional<int64_t> number = DatumToInt(datum);
      return number && SetNumber(*number, out, row);
    }
  }
}

bool ValueDecoder::FromCell(std::string_view cell, Column* out, size_t row) const {
  const bool is_signed =
      storage_ == EvalType::kDuration || (storage_ == EvalType::kInt && !IsStoredUnsigned(*type_));
  if (!is_signed && storage_ != EvalType::kInt && storage_ != EvalType::kDateTime) {
    return SetBody(cell, out, row);
  }
  switch (cell.size()) {
    case 1:
      return SetNumber(Widen<int8_t, uint8_t>(cell, is_signed), out, row);
    case 2:
      return SetNumber(Widen<int16_t, uint16_t>(cell, is_signed), out, row);
    case 4:
      return SetNumber(Widen<int32_t, uint32_t>(cell, is_signed), out, row);
    case 8:
      return SetNumber(Widen<int64_t, uint64_t>(cell, is_signed), out, row);
    default:
      return false;
  }
}

bool ValueDecoder::SetNumber(int64_t number, Column* out, size_t row) const {
  if (storage_ == EvalType::kInt) {
    out->Set(row, number);
  } else if (storage_ == EvalType::kDuration) {
    out->Set(row, SqlDuration{number});
  } else if (storage_ == EvalType::kDateTime) {
    DateTime time = DateTime::FromPacked(number, type_->type, type_->fsp());
    if (type_->type == SqlType::kTimestamp) {
      time = time.ConvertZone(absl::UTCTimeZone(), context_->session().zone);
    }
    out->Set(row, time);
  } else {
    return false;
  }
  return true;
}

bool ValueDecoder::SetBody(std::string_view body, Column* out, size_t row) const {
  switch (storage_) {
    case EvalType::kString:
      out->Set(row, body);
      return true;
    case EvalType::kReal: {
      if (body.size() != 8) return false;
      const double value = ReadComparableDouble(body);
      out->Set(row, type_->type == SqlType::kFloat ? double{static_cast<float>(value)} : value);
      return true;
    }
    case EvalType::kDecimal: {
      Decimal& value = *out->Emplace<Decimal>(row);
      if (!Decimal::DecodeInto(&body, &value)) return false;
      // Old versions of TiDB stored more digits than the column has.
      if (type_->scale >= 0 && value.scale() > type_->scale)
        value = value.Round(type_->scale).value;
      return true;
    }
    case EvalType::kJson:
      return SetDecoded<Json>(body, out, row);
    case EvalType::kVector:
      return SetDecoded<FloatVector>(body, out, row);
    default:
      return false;
  }
}

void AppendDatum(const Column& column, size_t row, const FieldType& type, absl::TimeZone zone,
                 std::string* out) {
  if (column.null(row)) {
    out->append(kNullDatum);
    return;
  }
  const DatumWriter writer{type, zone, out};
  VisitType(column.type(), [&]<class T>(T) { writer.Write(column.get<T>(row)); });
}

}  // namespace tikv::copr
