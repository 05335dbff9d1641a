// SPDX-License-Identifier: Apache-2.0
// A node in local mode, as the IPC service sees it.
#pragma once

#include <memory>
#include <string>

#include "gateway/ipc/requests.h"
#include "replication/sequencer.h"
#include "tests/support/store_directory.h"

namespace cfsgate::gateway::ipc {

class IpcFixture : public testing::Test {
protected:
    IpcFixture() {
        options.node_name = "node1";
        options.www_data = 33;
        options.start_time = 1700000000;
        options.clock = [this] { return directory.now.load(); };
        options.values = &values;
        files = std::make_unique<FileSystem>(*store, *sequencer, options, null_logger());
        requests = std::make_unique<Requests>(*files, *store, values);
    }

    /// A file with its directories.
    void put(const std::string& path, const std::string& content) {
        for (auto at = path.find('/'); at != std::string::npos; at = path.find('/', at + 1)) {
            const std::string above = path.substr(0, at);
            if (!test::exists_in(*store, above)) test::apply_alone(*store, MakeDirectory{above});
        }
        ASSERT_EQ(test::result_of(*store, CreateFile{path}), 0);
        if (content.empty()) return;
        ASSERT_EQ(test::result_of(*store, WriteFile{path, content, 0, false}),
                  static_cast<int>(content.size()));
    }

    test::StoreDirectory directory;
    std::unique_ptr<store::Store> store = directory.open();
    std::unique_ptr<replication::Sequencer> sequencer =
        replication::make_local_sequencer(*store, [this] { return directory.now.load(); });
    replication::Values values{"node1", "", [this] { return directory.now.load(); }};
    FileSystemOptions options;
    std::unique_ptr<FileSystem> files;
    std::unique_ptr<Requests> requests;
};

}  // namespace cfsgate::gateway::ipc
