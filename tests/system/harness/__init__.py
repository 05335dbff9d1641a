# SPDX-License-Identifier: Apache-2.0
"""Support code for the system tests. Tests import these modules, never other tests."""
