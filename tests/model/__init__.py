# SPDX-License-Identifier: Apache-2.0
"""A model of which replica wins a state sync. docs/internals/testing.md says how to run it."""
