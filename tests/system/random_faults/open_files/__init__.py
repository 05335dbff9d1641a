# SPDX-License-Identifier: Apache-2.0
"""Clients that keep files, directories and bind mounts while another node changes them."""
