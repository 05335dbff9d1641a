// SPDX-License-Identifier: Apache-2.0
// Lists the members that a struct has in JSON. gateway/api/codec.h reads and writes such structs.
#pragma once

#include <boost/preprocessor/cat.hpp>
#include <boost/preprocessor/control/iif.hpp>
#include <boost/preprocessor/punctuation/is_begin_parens.hpp>
#include <boost/preprocessor/seq/for_each.hpp>
#include <boost/preprocessor/stringize.hpp>
#include <boost/preprocessor/variadic/to_seq.hpp>

/// Defines `fields(self, field)`, which calls `field(key, member)` for each item:
///
///     member              the key is the member's name
///     as(member, "key")   the key differs from it
///     if_set(member)      an optional whose key is omitted, instead of null, while it is empty
///     base(Type)          the fields of a base class
///     flat(member)        the fields of a member, as if they were the struct's own
///
/// A struct whose keys depend on its values defines that function itself. Boost.Describe is not in
/// Debian 12, and the macros of the JSON library can neither rename nor omit a key.
#define CFSGATE_FIELDS(...)                                                           \
    static void fields(auto& self, auto&& field) {                                    \
        BOOST_PP_SEQ_FOR_EACH(CFSGATE_FIELD, , BOOST_PP_VARIADIC_TO_SEQ(__VA_ARGS__)) \
    }                                                                                 \
    static_assert(true)

// Only the special forms expand to something in parentheses.
#define CFSGATE_FIELD(depth, data, item) CFSGATE_FIELD_OR(BOOST_PP_CAT(CFSGATE_FORM_, item), item);
#define CFSGATE_FIELD_OR(form, item) \
    BOOST_PP_IIF(BOOST_PP_IS_BEGIN_PARENS(form), form, field(BOOST_PP_STRINGIZE(item), self.item))
#define CFSGATE_FORM_as(member, key) (field(key, self.member))
#define CFSGATE_FORM_if_set(member) (field.if_set(#member, self.member))
#define CFSGATE_FORM_base(Type) (Type::fields(self, field))
#define CFSGATE_FORM_flat(member) (decltype(member)::fields(self.member, field))
