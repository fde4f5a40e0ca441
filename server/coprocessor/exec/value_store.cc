#include "server/coprocessor/exec/value_store.h"

#include <string>
#include <vector>

namespace tikv::copr {
namespace {

template <class T>
class TypedValueStore final : public ValueStore {
 public:
  TypedValueStore(FieldType type, EvalContext* context)
      : type_(std::move(type)), context_(context) {}

  void Grow(size_t slots) override {
    if (slots <= slots_.size()) return;
    Charge((slots - slots_.size()) * sizeof(Slot));
    slots_.resize(slots);
  }
  void Clear() override {
    slots_.clear();
    context_->Release(std::exchange(charged_, 0));
  }

  bool null(size_t slot) const override { return !slots_[slot]; }
  void Set(size_t slot, const Column& from, size_t row) override {
    if (from.null(row) || context_->failed()) {
      if constexpr (kHasBytes) Release(slots_[slot]);
      slots_[slot].reset();
    } else if constexpr (kHasBytes) {
      Release(slots_[slot]);
      Own(from.get<T>(row), &slots_[slot].emplace());
      Charge(slots_[slot]->size());
    } else {
      slots_[slot] = from.get<T>(row);
    }
  }
  int Compare(const Column& column, size_t row, size_t slot) const override {
    if (column.null(row) || !slots_[slot]) return !slots_[slot] - column.null(row);
    return CompareValues<T>(column.get<T>(row), At(slot), type_);
  }
  int Compare(size_t slot, size_t other_slot) const override {
    if (!slots_[slot] || !slots_[other_slot]) return !slots_[other_slot] - !slots_[slot];
    return CompareValues<T>(At(slot), At(other_slot), type_);
  }
  const Column& Load(std::span<const uint32_t> slots) override {
    loaded_.Reserve(slots.size());
    for (size_t row = 0; row < slots.size(); ++row) {
      slots_[slots[row]] ? loaded_.Set<T>(row, At(slots[row])) : loaded_.SetNull(row);
    }
    return loaded_;
  }

 private:
  static constexpr bool kHasBytes = std::is_same_v<T, std::string_view> || requires(T value) {
    value.bytes();
  };
  using Slot = std::optional<std::conditional_t<kHasBytes, std::string, T>>;

  decltype(auto) At(size_t slot) const {
    if constexpr (std::is_same_v<T, std::string_view>) {
      return std::string_view(*slots_[slot]);
    } else if constexpr (kHasBytes) {
      return T::FromValid(*slots_[slot]);
    } else {
      return *slots_[slot];
    }
  }
  void Charge(size_t bytes) {
    charged_ += bytes;
    context_->Charge(bytes);
  }
  void Release(const std::optional<std::string>& slot) {
    if (!slot) return;
    charged_ -= slot->size();
    context_->Release(slot->size());
  }

  const FieldType type_;
  EvalContext* const context_;
  std::vector<Slot> slots_;
  size_t charged_ = 0;
  Column loaded_{EvalTypeOf<T>()};
};

}  // namespace

std::unique_ptr<ValueStore> ValueStore::Make(const FieldType& type, EvalContext* context) {
  return VisitType(type.storage_type(), [&]<class T>(T) -> std::unique_ptr<ValueStore> {
    return std::make_unique<TypedValueStore<T>>(type, context);
  });
}

}  // namespace tikv::copr
